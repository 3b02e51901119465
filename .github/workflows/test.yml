name: Test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # Only the README's commands, on an image with little but Node.js. Install nothing here: that would hide a step that they lack.
  readme:
    runs-on: ubuntu-24.04
    timeout-minutes: 25
    container:
      image: node:24-trixie-slim
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm start -- --script "wait 5; kill-leader; wait 10; restore; wait 10; quit"
      - run: npm test

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 50
    container:
      image: node:20-bookworm
      # The tests create namespaces, cgroups, loop devices and overlays, and wait for orphans to be reaped.
      options: --privileged --init --tmpfs /dev/shm:exec,size=10g --volume /tmp
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Give the checkout to root, so that git trusts it
        run: chown -R root .
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: results
          path: build/results
