# The values are copied into nginx's configuration, so the patterns allow no character that could begin a directive.
kind: configType
name: nginx.v1
spec:
  schema:
    type: object
    required: [upstream]
    additionalProperties: false
    properties:
      upstream: { type: string, pattern: '^[A-Za-z0-9.-]+:[0-9]+$' }
      serverName: { type: string, pattern: '^[A-Za-z0-9.-]+$' }
