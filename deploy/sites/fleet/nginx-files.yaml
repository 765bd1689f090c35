# The template includes each file of shop.d whose name ends in .conf.
- { kind: config, name: nginx-files, routers: all, spec: { type: nginx-files.v1, data: { files: !folder shop.d } } }
