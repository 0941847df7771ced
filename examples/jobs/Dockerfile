# A container image for a node. From the repository root:
#
#     git archive HEAD | docker build -t jobs -f examples/jobs/Dockerfile -
#     docker run -d --name jobs --restart unless-stopped --stop-timeout 20 --env-file jobs.env -v jobs:/data \
#         -p 7101:7101 -p 127.0.0.1:8080:8080 jobs
#
# The HTTP port is published on localhost only, because the routes are not authenticated. Inspect the cluster with
# `docker exec jobs npx effect-raft status`. Docker restarts a node after any exit; in a crash loop, see `docker logs jobs`.

FROM node:26-slim AS packages
WORKDIR /repository
COPY . .
RUN npx -y pnpm@12 packages

FROM node:26-slim
WORKDIR /app
COPY --from=packages /repository/dist/*.tgz packages/
RUN npm init --yes --init-type=module > /dev/null \
 && npm install effect@4.2.3 @effect/platform-node@4.2.3 ./packages/*.tgz
COPY examples/jobs/src src

# A new volume inherits this directory's owner. Without a volume, the data is lost with the container.
RUN mkdir /data && chown node:node /data
VOLUME /data
USER node

# Peers dial the address in RAFT_MEMBERS or RAFT_PEERS. Inside the container, the node listens on all IPv4 addresses.
ENV NODE_ENV=production JOBS_DATA=/data JOBS_HOST=0.0.0.0 JOBS_PORT=8080 RAFT_TCP_LISTEN=0.0.0.0:7101
EXPOSE 7101 8080

# Node runs as PID 1 so that it receives SIGTERM, which a shell or a package manager would not forward. With a
# small state, a graceful shutdown takes up to about 6 seconds. A large state needs a longer `--stop-timeout`: see
# docs/guide/deploy.md.
CMD ["node", "src/node.ts"]
