router:
  apply:
    nginx-conf.v1:
      file: /etc/nginx/nginx.conf
      field: conf
      check: nginx -t -q -c "$QUORATE_FILE"
      # nginx starts new workers only if it has loaded the new file.
      reload: |
        workers() { grep -ls "^PPid:.$(cat /run/nginx.pid 2>/dev/null)$" /proc/[0-9]*/status; }
        before=$(workers)
        systemctl reload-or-restart nginx || exit
        for try in $(seq 40); do
          workers | grep -qvxF "$before" && exit
          sleep 0.25
        done
        echo "nginx has started no new workers, so it runs its old config; see its log" >&2
        exit 1
      health: curl -fsS --noproxy '*' --max-time 3 http://127.0.0.1:8080/healthz
      onRemove: keep
