router:
  apply:
    nginx.v1:
      file: /etc/nginx/conf.d/site.conf
      render: jq -rf /etc/quorate/site.jq
      checkPaths: real
      check: /etc/quorate/check-site "$QUORATE_FILE"
      reload: systemctl reset-failed nginx; systemctl reload-or-restart nginx
      health: /etc/quorate/site-health http://127.0.0.1:8080/healthz
      onRemove: keep
