router:
  apply:
    nginx-conf.v1:
      file: /etc/nginx/nginx.conf
      field: conf
      checkPaths: real
      # As root, `nginx -t` gives its cache and temporary folders to the `user` of the tested file. It does not if that user's id is -1.
      check: |
        if [ "$QUORATE_CHECK_PATHS" = real ]; then
          users=$(mktemp -p /dev/shm)
          sed 's/:[0-9][0-9]*:/:4294967295:/' /etc/passwd >"$users"
          mount -n --bind "$users" /etc/passwd
          rm "$users"
        fi
        nginx -t -q -c "$QUORATE_FILE"
      # nginx replaces all its workers only if it has loaded the new file. A single one may have crashed, so that is tried twice.
      reload: |
        workers() {
          for each in $(grep -ls "^PPid:.$(cat /run/nginx.pid 2>/dev/null)$" /proc/[0-9]*/status); do
            grep -Ls -e 'shutting down' -e 'cache' "${each%status}cmdline"
          done
        }
        replace() {
          before=$(workers)
          systemctl reset-failed nginx
          systemctl reload-or-restart nginx || exit
          for try in $(seq 24); do
            now=$(workers)
            [ -n "$now" ] && ! echo "$now" | grep -qxF "$before" && return
            sleep 0.25
          done
          echo "nginx has started no new workers, so it runs its old config; see its log" >&2
          exit 1
        }
        replace
        [ "$(echo "$before" | wc -l)" -gt 1 ] || replace
      health: curl -fsS --noproxy '*' --max-time 3 http://127.0.0.1:8080/healthz
      onRemove: keep
