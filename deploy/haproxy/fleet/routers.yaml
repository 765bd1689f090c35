# Create the config of the site with ../site-config.
kind: router
name: edge-1
spec:
  configs: [proxy-v1, berlin]
