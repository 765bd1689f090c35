- kind: configType
  name: template.v2
  spec:
    schema: { type: object, required: [text], properties: { text: { type: string } } }
# A schema cannot be changed, so this one covers every column. The values are copied into nginx's configuration, where
# they must not end a text or a directive, or begin a variable or a comment.
- kind: configType
  name: shop.v2
  spec:
    schema:
      type: object
      required: [name]
      properties:
        name: { type: string, pattern: '^[A-Za-z0-9_-]+$' }
      additionalProperties:
        description: >-
          No value may contain " $ \ ; { } or a control character, and no word may begin with ' or #.
        type: string
        pattern: '^[^"$\\;{}\x00-\x1f\x7f]*$'
        not: { pattern: "(^| )['#]" }
- kind: configType
  name: nginx-files.v1
  spec:
    schema: &folder
      type: object
      required: [files]
      properties: { files: { type: object, additionalProperties: { type: string } } }
- kind: configType
  name: dnsmasq.v1
  spec:
    schema: *folder
- kind: configType
  name: certificate.v1
  spec:
    schema:
      type: object
      required: [certificate, key]
      properties:
        certificate: { type: string }
        key: { type: string, pattern: '^-----BEGIN AGE ENCRYPTED FILE-----' }
        recipient: { type: string }
- kind: configType
  name: exporter.v1
  spec:
    schema:
      type: object
      required: [args]
      properties:
        args: { type: array, items: { type: string, pattern: '^--[A-Za-z0-9._=:/,-]+$' } }
