kind: config
name: web
spec:
  type: nginx.v1
  data:
    upstream: 127.0.0.1:3000
