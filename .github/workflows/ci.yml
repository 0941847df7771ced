# This workflow passes actionlint, but has not run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # `.ci/tools` needs root on Debian, and the runner itself is Ubuntu with an unprivileged user.
    container:
      image: node:26-bookworm
      # Tests create namespaces, mount small disks, and wait for orphaned processes to be reaped.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Let root use the checkout, which belongs to the runner's user
        run: chown -R root:root "$GITHUB_WORKSPACE" "$HOME"
      - run: .ci/run
