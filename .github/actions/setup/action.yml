name: Set up the checks
description: Installs the programs that .ci/run and .ci/full need and do not install, and restores the caches.
runs:
  using: composite
  steps:
    - name: Install Debian's packages
      shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get update -qq
        apt-get install -qq --yes --no-install-recommends python3-venv python3-dev openjdk-17-jdk-headless maven bzip2 zstd iproute2 procps
    - uses: actions/setup-node@v4
      with:
        node-version: 20
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v4
      with:
        path: |
          ~/.cache/go-build
          ~/.cache/staticcheck
          ~/.cache/skein-releases
          /go/pkg/mod
        key: go-${{ hashFiles('**/go.sum') }}-${{ github.sha }}
        restore-keys: go-${{ hashFiles('**/go.sum') }}-
