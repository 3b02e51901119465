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
