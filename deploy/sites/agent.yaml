router:
  apply:
    shop:
      types: [template.v2, shop.v2]
      file: /etc/nginx/nginx.conf
      render: >-
        jq -j '(."shop.v2" + { revision: env.QUORATE_REVISION }) as $values | ."template.v2".text
        | gsub("{{ *(?<key>[a-z0-9_]+) *}}"; $values[.key] // error("no value for " + .key))
        | if contains("{{") then error("cannot fill in " + match("{{[^\n}]*}*").string) else . end'
      checkPaths: real
      # As root, `nginx -t` gives its temporary folders to the `user` of the tested file, so let it see empty ones.
      check: |
        if [ "$QUORATE_CHECK_PATHS" = real ]; then
          for each in /var/lib/nginx/*/; do [ ! -d "$each" ] || mount -n -t tmpfs tmpfs "$each" || exit; done
        fi
        nginx -t -q -c "$QUORATE_FILE"
      reload: systemctl reload-or-restart nginx
      # nginx keeps its old config if it cannot load the new one, so ask for the revision. A hand-written file has none.
      health: |
        answer=$(curl -fsS --noproxy '*' --max-time 3 http://127.0.0.1:8080/healthz) || exit
        case $answer in *"$QUORATE_REVISION"*) exit ;; esac
        echo "nginx has not loaded revision $QUORATE_REVISION; see its log" >&2
        exit 1
      onRemove: keep
