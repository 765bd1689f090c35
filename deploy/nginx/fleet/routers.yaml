kind: router
name: edge-1
spec:
  configs: [web]
