router:
  apply:
    shop:
      types: [template.v1, shop.v1]
      file: /etc/nginx/nginx.conf
      render: >-
        jq -j '."shop.v1" as $shop | ."template.v1".text
        | gsub("{{(?<key>[a-z]+)}}"; $shop[.key] // error("no value for " + .key))'
      check: nginx -t -q -c "$QUORATE_FILE"
      reload: systemctl reload nginx
      health: curl -fsS --max-time 3 http://127.0.0.1:8080/healthz
      onRemove: keep
