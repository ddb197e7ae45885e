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
        apt-get install -qq --yes --no-install-recommends bzip2 zstd iproute2 procps
    - uses: actions/setup-node@v4
      with:
        node-version: 26
    - uses: actions/setup-java@v4
      with:
        distribution: temurin
        java-version: 25
    - name: Install Maven
      shell: bash
      env:
        VERSION: 3.10.3
      run: |
        curl -fsSL "https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/$VERSION/apache-maven-$VERSION-bin.tar.gz" | tar -xz -C /opt
        echo "/opt/apache-maven-$VERSION/bin" >>"$GITHUB_PATH"
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    # The builds of actions/setup-python need a newer glibc than the container has.
    - name: Install Python
      shell: bash
      run: |
        for version in "$(cat .python-version)" 3.15; do
          micromamba create --yes --quiet --prefix "/opt/python$version" --channel conda-forge "python=$version"
          ln -sf "/opt/python$version/bin/python$version" /usr/local/bin/
        done
        ln -sf /opt/python3.15/bin/python3.15 /usr/local/bin/python3
    - uses: actions/cache@v4
      with:
        path: |
          ~/.cache/go-build
          ~/.cache/staticcheck
          ~/.cache/skein-releases
          /go/pkg/mod
        key: go-${{ hashFiles('**/go.sum') }}-${{ github.sha }}
        restore-keys: go-${{ hashFiles('**/go.sum') }}-
