#!/usr/bin/env bash
# The --bin for Maelstrom: runs the node on the workspace's Node.js. This script writes nothing to stdout.
set -euo pipefail
here=$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")" && pwd)
node=$here/../../node_modules/.bin/node
if [ ! -x "$node" ]; then
  echo "$node not found; run: npx -y pnpm@12 install" >&2
  exit 2
fi
exec "$node" "$here/src/main.ts" "$@"
