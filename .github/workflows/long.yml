# Gives the long jobs their turns: see test/long/README.md#turns.
name: Long tier

on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: long

jobs:
  turns:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: node:20-bookworm
      # As in release.yml. Only the host's root cgroup can enable controllers while it has processes.
      options: --privileged --init --cgroupns host --tmpfs /dev/shm:exec,size=10g --volume /tmp --volume /var/tmp
    steps:
      - uses: actions/checkout@v5
        with:
          # The compatibility tests build the earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Give the checkout to root, so that git trusts it
        run: chown -R root .
      - name: Let the tests limit disks, CPU and memory
        run: echo '+io +cpu +memory' > /sys/fs/cgroup/cgroup.subtree_control
      - name: Continue from the previous run's results
        uses: actions/cache/restore@v4
        with:
          path: .git/kornak-test-results.jsonl
          key: long-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: long-
      - run: .ci/install --release
      - run: npm ci
      - run: npm run test:long -- --minutes 240 --workers 2
        env:
          SIM_NODE_BIN: /opt/kornak-test/node-24/bin
      - if: ${{ !cancelled() }}
        uses: actions/cache/save@v4
        with:
          path: .git/kornak-test-results.jsonl
          key: long-${{ github.run_id }}-${{ github.run_attempt }}
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v5
        with:
          name: results
          path: |
            build/results
            test/long/last-passes.txt
