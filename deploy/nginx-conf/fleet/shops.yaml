- kind: configType
  name: nginx-conf.v1
  spec:
    schema: { type: object, required: [conf], properties: { conf: { type: string } } }
- kind: config
  name: nginx
  spec:
    type: nginx-conf.v1
    data:
      conf: !file nginx.conf
- { kind: router, name: shop-1, spec: { configs: [nginx] } }
