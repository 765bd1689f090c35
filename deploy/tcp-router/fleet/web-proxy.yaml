# The demo begins with the port 8080. On its router3, the port 8443 is in use.
kind: config
name: web-proxy
spec:
  type: proxy.v1
  data:
    listen: 8443
    target:
      port: 4290
