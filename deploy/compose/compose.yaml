# Three controllers and a NATS server on one machine, to try containers out; for three hosts, see docs/guides/deployment.md.
# First build the image `quorate` from deploy/container/Containerfile. Then:
#   quorate auth init --mode static --cluster production --nats-host nats --nats-folder /etc/quorate/nats
#   mkdir snapshots && chown -R 10001 quorate-auth snapshots
#   docker compose -f deploy/compose/compose.yaml --project-directory . up --detach
#   docker compose -f deploy/compose/compose.yaml --project-directory . run --rm console
# All controllers have the same command: those that are there first begin the cluster, in any order.
x-controller: &controller
  image: quorate
  pull_policy: never
  command: [node, --bootstrap-expect, "3"]
  restart: unless-stopped
  stop_grace_period: 30s
  depends_on: [nats]

x-environment: &environment
  QUORATE_CLUSTER: production
  QUORATE_NATS: tls://nats:4222
  QUORATE_TLS_CA: /etc/quorate/nats/ca.pem
  QUORATE_NKEY_SEED_FILE: /etc/quorate/controller.seed

services:
  nats:
    image: docker.io/library/nats:2.15.1
    user: "10001"
    command: [--config, /etc/quorate/nats/nats-server.conf]
    restart: unless-stopped
    volumes: ["./quorate-auth/nats:/etc/quorate/nats"]
  ctrl1:
    <<: *controller
    environment: { <<: *environment, QUORATE_NODE_ID: ctrl1 }
    volumes:
      - ctrl1:/var/lib/quorate
      - ./quorate-auth/nats/ca.pem:/etc/quorate/nats/ca.pem:ro
      - ./quorate-auth/seeds/controller-ctrl1.seed:/etc/quorate/controller.seed:ro
  ctrl2:
    <<: *controller
    environment: { <<: *environment, QUORATE_NODE_ID: ctrl2 }
    volumes:
      - ctrl2:/var/lib/quorate
      - ./quorate-auth/nats/ca.pem:/etc/quorate/nats/ca.pem:ro
      - ./quorate-auth/seeds/controller-ctrl2.seed:/etc/quorate/controller.seed:ro
  ctrl3:
    <<: *controller
    environment: { <<: *environment, QUORATE_NODE_ID: ctrl3 }
    volumes:
      - ctrl3:/var/lib/quorate
      - ./quorate-auth/nats/ca.pem:/etc/quorate/nats/ca.pem:ro
      - ./quorate-auth/seeds/controller-ctrl3.seed:/etc/quorate/controller.seed:ro
  # The profile keeps `up` from starting this service. It runs other commands too: `run --rm console status`.
  console:
    image: quorate
    pull_policy: never
    profiles: [console]
    # It has no `depends_on`, with which `run` would recreate the NATS server under podman.
    command: [console]
    # The health check of the image asks a controller.
    healthcheck: { disable: true }
    environment:
      <<: *environment
      QUORATE_AS: admin
      QUORATE_NKEY_SEED_FILE: /etc/quorate/operator.seed
      LANG: C.UTF-8
      TERM: xterm-256color
    # Files that are saved or restored by a relative path are in ./snapshots on the host.
    working_dir: /snapshots
    volumes:
      - ./snapshots:/snapshots
      - ./quorate-auth/nats/ca.pem:/etc/quorate/nats/ca.pem:ro
      - ./quorate-auth/seeds/operator-admin.seed:/etc/quorate/operator.seed:ro

volumes:
  ctrl1:
  ctrl2:
  ctrl3:
