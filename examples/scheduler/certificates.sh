#!/bin/sh
# Creates a CA in .data/tls, with certificates for three nodes, two agents, the submitter and the CLI. Needs OpenSSL 3.
set -eu
mkdir -p .data/tls
cd .data/tls

create() {
  name=$1
  shift
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj "/CN=$name" \
    -keyout "$name.key" -out "$name.pem" "$@"
}

issue() {
  create "$1" -CA ca.pem -CAkey ca.key -addext "subjectAltName=DNS:$1" -addext "extendedKeyUsage=$2" \
    -addext basicConstraints=CA:FALSE
}

create ca
for node in n1 n2 n3; do issue "$node" serverAuth,clientAuth; done
for client in agent-1 agent-2 submitter operator; do issue "$client" clientAuth; done
