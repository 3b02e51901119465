# Runs the release check and builds the release files. It publishes nothing: see docs/develop/releasing.md.
name: Release

on:
  push:
    tags: ['v*']
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: node:20-bookworm
      # As in test.yml. The lab's images in /var/tmp are overlay layers, so they need a volume too.
      options: --privileged --init --tmpfs /dev/shm:exec,size=10g --volume /tmp --volume /var/tmp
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
      - run: .ci/install --release
      - run: npm ci
      - run: npm run release:check
        env:
          SIM_NODE_BIN: /opt/kornak-test/node-24/bin
      - name: Build the files
        env:
          TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
        run: npm run release -- --node download ${TAG:+--tag "$TAG"}
      - run: npm run test:long -- packaging/install
        env:
          KORNAK_TEST_RELEASE: build/release
      - uses: actions/upload-artifact@v5
        with:
          name: release
          path: build/release
          if-no-files-found: error
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v5
        with:
          name: results
          path: build/results
