# Three controllers and a NATS server on one machine, to try containers out; for three hosts, see docs/guides/deployment.md.
#   quorate auth init --cluster production --nats-host nats --nats-folder /etc/quorate/nats
#   chown -R 10001 quorate-auth
#   docker compose -f deploy/compose/compose.yaml --project-directory . up
# All controllers have the same command: those that are there first begin the cluster, in any order.
x-controller: &controller
  image: quorate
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
    image: docker.io/library/nats:2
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

volumes:
  ctrl1:
  ctrl2:
  ctrl3:
