- kind: configType
  name: template.v1
  spec:
    schema: { type: object, required: [text], properties: { text: { type: string } } }
- kind: config
  name: template
  spec:
    type: template.v1
    data:
      text: !file nginx.conf
# These values are copied into nginx's configuration, so the patterns allow no character that could end a text.
- kind: configType
  name: shop.v1
  spec:
    schema:
      type: object
      required: [name, hours]
      properties:
        name: { type: string, pattern: '^[A-Za-z0-9_-]+$' }
        hours: { type: string, pattern: '^[^"$\\]+$' }
