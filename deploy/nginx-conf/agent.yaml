router:
  apply:
    nginx-conf.v1:
      file: /etc/nginx/nginx.conf
      field: conf
      check: nginx -t -q -c "$QUORATE_FILE"
      reload: systemctl reload nginx
      health: curl -fsS --max-time 3 http://127.0.0.1:8080/healthz
      onRemove: keep
