router:
  apply:
    shop:
      types: [template.v2, shop.v2, nginx-files.v1]
      files:
        /etc/nginx/nginx.conf:
          render: >-
            jq -j '(."shop.v2" + { revision: env.QUORATE_REVISION }) as $values | ."template.v2".text
            | gsub("{{ *(?<key>[a-z0-9_]+) *}}"; $values[.key] // error("no value for " + .key))
            | if contains("{{") then error("cannot fill in " + match("{{[^\n}]*}*").string) else . end'
      folder: /etc/nginx/shop.d
      field: nginx-files.v1.files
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
      reload: systemctl reset-failed nginx; systemctl reload-or-restart nginx
      # nginx keeps its old config if it cannot load the new one, so ask for the revision. A hand-written file has none.
      health: |
        answer=$(curl -fsS --noproxy '*' --max-time 3 http://127.0.0.1:8080/healthz) || exit
        case $answer in *"$QUORATE_REVISION"*) exit ;; esac
        echo "nginx has not loaded revision $QUORATE_REVISION; see its log" >&2
        exit 1
      onRemove: keep
    # Each of the following rules is idle until the shop has a config of its type.
    certificate.v1:
      files:
        /etc/nginx/tls/shop.crt: { field: certificate }
        /etc/nginx/tls/shop.key:
          render: jq -r .key | age --decrypt -i /etc/quorate/age.key
          mode: "0600"
      checkPaths: real
      check: |
        openssl verify -partial_chain -trusted "$QUORATE_FILE" "$QUORATE_FILE" >/dev/null || exit
        [ "$(openssl x509 -noout -pubkey -in "$QUORATE_FILE")" = "$(openssl pkey -pubout -in "$QUORATE_DIR/shop.key")" ] && exit
        echo "the key does not belong to the certificate" >&2
        exit 1
      reload: systemctl reset-failed nginx; systemctl reload-or-restart nginx
      # The certificate must be within its dates. Once the template uses it, nginx must also serve it.
      health: |
        openssl verify -partial_chain -trusted "$QUORATE_FILE" "$QUORATE_FILE" >/dev/null || exit
        served=$(timeout 3 openssl s_client -connect 127.0.0.1:8443 </dev/null 2>/dev/null | openssl x509 2>/dev/null) || exit 0
        [ "$served" = "$(openssl x509 -in "$QUORATE_FILE")" ] && exit
        echo "nginx has not loaded the certificate; see its log" >&2
        exit 1
      healthInterval: 1m
      onRemove: keep
    dnsmasq.v1:
      folder: /etc/dnsmasq.d
      field: files
      check: dnsmasq --test --conf-dir="$QUORATE_DIR,.dpkg-dist,.dpkg-old,.dpkg-new"
      # After several failed starts, systemd would refuse the one with the good files.
      reload: systemctl reset-failed dnsmasq; systemctl restart dnsmasq
      health: systemctl is-active dnsmasq
    exporter.v1:
      file: /etc/default/prometheus-node-exporter
      render: jq -r '"ARGS=\"\(.args | join(" "))\""'
      reload: systemctl reset-failed prometheus-node-exporter; systemctl restart prometheus-node-exporter
      health: curl -fsS -o /dev/null --noproxy '*' --max-time 3 http://127.0.0.1:9100/
      healthDelay: 2s
