# Three nodes under Docker Compose. They share one machine, so they survive the loss of a container or a volume, but not
# of the machine. Build the Dockerfile's image, and then run these commands in this directory:
#
#     (umask 077; echo "RAFT_TCP_SECRET=$(openssl rand -base64 32)" > .env)      # once
#     docker compose up -d
#     docker compose exec jobs-0 npx effect-raft status
#
# After an edit, `up` would restart all nodes together. To keep the quorum, update one at a time:
#
#     for node in jobs-0 jobs-1 jobs-2; do docker compose up -d --wait $node || break; done
#
# The membership follows RAFT_PEERS, and a node that loses its volume rejoins by itself. Each member needs its own service
# and volume, so do not use `--scale`. To shrink, first update all nodes with the shorter list, and then delete services.

x-environment: &environment
  RAFT_PEERS: jobs-0=jobs-0:7101,jobs-1=jobs-1:7101,jobs-2=jobs-2:7101
  RAFT_AUTO_MEMBERSHIP: "true"
  RAFT_TCP_SECRET: ${RAFT_TCP_SECRET:?set RAFT_TCP_SECRET in .env}

# No service depends on another, because readiness needs a quorum.
x-node: &node
  image: jobs
  restart: unless-stopped
  stop_grace_period: 20s
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:8080/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"]
    interval: 5s
    timeout: 5s
    # Covers the log replay, or the snapshot that an empty node receives.
    start_period: 5m

# The HTTP ports are published on localhost only, because the routes are not authenticated.
services:
  jobs-0:
    <<: *node
    environment:
      <<: *environment
      RAFT_ID: jobs-0
    ports: ["127.0.0.1:8201:8080"]
    volumes: ["jobs-0:/data"]
  jobs-1:
    <<: *node
    environment:
      <<: *environment
      RAFT_ID: jobs-1
    ports: ["127.0.0.1:8202:8080"]
    volumes: ["jobs-1:/data"]
  jobs-2:
    <<: *node
    environment:
      <<: *environment
      RAFT_ID: jobs-2
    ports: ["127.0.0.1:8203:8080"]
    volumes: ["jobs-2:/data"]

volumes:
  jobs-0:
  jobs-1:
  jobs-2:
