router:
  apply:
    haproxy:
      types: [haproxy.v1, haproxy.v2, site.v1]
      files:
        /etc/haproxy/haproxy.cfg:
          render: jq -rf /etc/quorate/haproxy.jq
        /etc/haproxy/site.crt:
          render: jq -er '."site.v1".certificate'
        /etc/haproxy/site.key:
          render: jq -r '."site.v1".key' | age --decrypt -i /etc/quorate/age.key
          mode: "0600"
      checkPaths: real
      check: /etc/quorate/haproxy-check "$QUORATE_DIR"
      reload: systemctl reset-failed haproxy; systemctl reload-or-restart haproxy
      health: /etc/quorate/haproxy-health http://127.0.0.1:8404/healthz
      onRemove: keep
