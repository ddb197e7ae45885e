#!/usr/bin/env bash
# Runs every example, and the programs in docs/clients, against a fresh server and
# compares what they print. Needs Go, a C++ compiler, Python 3.15, a JDK, Maven, openssl and Node;
# one check also needs nginx. Packages go to examples/.cache.
set -euo pipefail
cd "$(dirname "$0")/.."
skein=${SKEIN:-./bin/skein}
cache=examples/.cache
work=$(mktemp -d)
server=

stop() {
  if [ -n "$server" ]; then
    kill -TERM "$server" 2>/dev/null || true
    wait "$server" 2>/dev/null || true
  fi
  server=
}

finish() {
  stop
  rm -rf "$work"
}
trap finish EXIT

if ! cmp -s examples/requirements.txt "$cache/venv/requirements.txt"; then
  python3.15 -m venv --clear "$cache/venv"
  "$cache/venv/bin/pip" install --quiet -r examples/requirements.txt
  cp examples/requirements.txt "$cache/venv/requirements.txt"
fi
ADBC_FLIGHTSQL_LIBRARY=$(echo "$PWD/$cache"/venv/lib/*/site-packages/adbc_driver_flightsql/libadbc_driver_flightsql.so)
export ADBC_FLIGHTSQL_LIBRARY
if [ ! -d "$cache/node/node_modules" ]; then
  mkdir -p "$cache/node"
  cp examples/package.json "$cache/node/"
  npm install --silent --no-fund --no-audit --prefix "$cache/node"
fi

serve() { # DATA FLAG...
  : >"$work/out"
  "$skein" dev --flight 127.0.0.1:0 --http "" --data "$@" >"$work/out" &
  server=$!
  address=
  while [ -z "$address" ]; do
    kill -0 "$server"
    address=$(sed -n 's,^  Flight SQL  grpc[a-z+]*://,,p' "$work/out")
    # Wait for the next line of output, for a second at most.
    [ -n "$address" ] || timeout 1 tail -n +1 -f --pid="$server" "$work/out" | grep -q -m1 'Flight SQL' || true
  done
}
serve :memory:

passed=0 failed=0
check() { # NAME EXPECTED COMMAND...
  local name=$1 expected=$2
  shift 2
  if "$@" >"$work/actual" 2>"$work/log" && diff -u "$expected" "$work/actual"; then
    echo "ok      $name"
    passed=$((passed + 1))
  else
    echo "FAILED  $name"
    sed 's/^/        /' "$work/log" | tail -n 30
    failed=$((failed + 1))
  fi
}

shell_example() {
  "$skein" load examples/birds.csv --addr "$address" --table birds_shell --create --quiet >/dev/null
  "$skein" sql --addr "$address" --format csv -c \
    "SELECT species, count(*), max(mass_kg) FROM birds_shell GROUP BY species ORDER BY species" | tail -n +2 | tr , ' '
}

page() { # PAGE LANGUAGE: takes the programs out of a page of the manual
  rm -rf "$cache/$1"
  "$cache/venv/bin/python" examples/snippets.py "docs/clients/$1.md" "$2" "$cache/$1" "$address"
}

each() { # COMMAND FILE...: runs a command with each file
  local command=$1
  shift
  for file in "$@"; do
    $command "$file"
  done
}

python_page() { # the second program must work without the package
  local root=$PWD binary
  binary=$(realpath "$(command -v "$skein")")
  # Embedded mode writes to the current directory.
  (cd "$(mktemp -d "$work/page.XXXXXX")" && SKEIN_BINARY=$binary PYTHONPATH=$root/clients/python/src \
    "$root/$cache/venv/bin/python" "$root/$cache/python/snippet-1.py") &&
    "$cache/venv/bin/python" -W ignore "$cache/python/snippet-2.py"
}

node_page() { # the packages are found from where the program is
  cp "$cache"/node-page/* "$cache/node/"
  each node "$cache"/node/snippet-*.mjs
}

java_page() {
  mvn --batch-mode --no-transfer-progress --quiet --file examples/java_jdbc/pom.xml compile exec:exec -Dskein.main=Snippet \
    "-Dskein.sources=$PWD/$cache/java" -Dskein.url= -Dskein.csv= "-Dproject.build.directory=$PWD/$cache/java/target" |
    sed -e 's/\x1b\[[0-9;]*m//g' -e '/^$/d'
}

java_example() { # CLASS PARAMETERS
  # Maven may reset the terminal's colours around what the program prints.
  mvn --batch-mode --no-transfer-progress --quiet --file examples/java_jdbc/pom.xml compile exec:exec "-Dskein.main=skein.$1" \
    "-Dskein.url=jdbc:arrow-flight-sql://$address?${2:-useEncryption=false}" "-Dskein.csv=$PWD/examples/birds.csv" |
    sed -e 's/\x1b\[[0-9;]*m//g' -e '/^$/d'
}

birds=examples/expected.txt
echo "cancelled, then 200000 rows" >"$work/cancel_python"
echo "cancelled, then 50000 rows" >"$work/cancel_java"
echo "42 types came back as they were sent, 2 were refused" >"$work/types_python"
echo "JDBC sees the values and what they are" >"$work/types_java"
check "shell" "$birds" shell_example
check "Python, ADBC" "$birds" "$cache/venv/bin/python" examples/python_adbc.py "grpc://$address"
check "Python, ADBC, cancel" "$work/cancel_python" "$cache/venv/bin/python" examples/cancel_adbc.py "grpc://$address"
echo "100000 rows together, 100000 from 4 endpoints" >"$work/direct_python"
check "Python, ADBC, direct endpoints" "$work/direct_python" "$cache/venv/bin/python" examples/direct_adbc.py "grpc://$address"
check "Python, pyarrow.flight" "$birds" "$cache/venv/bin/python" examples/python_flight.py "grpc://$address"
check "Go, ADBC" "$birds" go run -C examples/go_adbc . "grpc://$address" ../birds.csv
check "Java, JDBC" "$birds" java_example Birds
check "Java, JDBC, cancel" "$work/cancel_java" java_example Cancel
check "Python, ADBC, every type" "$work/types_python" "$cache/venv/bin/python" examples/python_types.py "grpc://$address"
check "Java, JDBC, types and metadata" "$work/types_java" java_example Types
echo "what graphical clients ask for is answered" >"$work/metadata_java"
check "Java, JDBC, metadata of graphical clients" "$work/metadata_java" java_example Metadata
echo "parameters of every type arrive, 100 of them in a batch" >"$work/setters_java"
check "Java, JDBC, setters" "$work/setters_java" java_example Setters
echo "the edge values of 26 types came back as they were sent" >"$work/edges_java"
check "Java, JDBC, edge values" "$work/edges_java" java_example Edges
echo "the defaults work" >"$work/defaults_python"
check "Python, ADBC, defaults" "$work/defaults_python" "$cache/venv/bin/python" examples/defaults_adbc.py "grpc://$address"
echo "a Statement ran 1100 queries" >"$work/defaults_java"
check "Java, JDBC, defaults" "$work/defaults_java" java_example Defaults
if command -v nginx >/dev/null; then
  printf '%s\n' "any gateway serves a statement, also after a restart" "each client has its own session" |
    cat - "$work/defaults_java" >"$work/proxy"
  export -f java_example
  check "ADBC and JDBC behind nginx" "$work/proxy" "$cache/venv/bin/python" examples/proxy/check.py "$skein" \
    bash -o pipefail -c 'address=$SKEIN_ADDR java_example Defaults'
else
  echo "SKIPPED ADBC and JDBC behind nginx: nginx is not on PATH"
fi
page python python
check "docs/clients/python.md" "$cache/python/expected.txt" python_page
page go go
check "docs/clients/go.md" "$cache/go/expected.txt" each "go run -C e2e/adbc" "$PWD/$cache"/go/snippet-*/main.go
page java java
check "docs/clients/java.md" "$cache/java/expected.txt" java_page
rm -rf "$cache/node-page"
"$cache/venv/bin/python" examples/snippets.py docs/clients/tools.md js "$cache/node-page" "$address"
check "docs/clients/tools.md#node" "$cache/node-page/expected.txt" node_page

# The same with TLS and a password: the user is made while nobody is asked who it is.
stop
export SKEIN_PASSWORD="colon:and-more"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=localhost \
  -addext subjectAltName=DNS:localhost,IP:127.0.0.1 -keyout "$work/key.pem" -out "$work/cert.pem" 2>/dev/null
serve "$work/data" --init-privileges
SKEIN_NEW_PASSWORD=$SKEIN_PASSWORD "$skein" admin user add ann --superuser --addr "$address"
stop
serve "$work/data" --auth users --tls-cert "$work/cert.pem" --tls-key "$work/key.pem"
secured_shell() {
  "$skein" sql --addr "grpc+tls://$address" --tls-ca "$work/cert.pem" --user ann --format csv -c "SELECT CURRENT_USER" | tail -n 1
}
echo ann >"$work/secured_shell"
printf '%s\n' "ADBC is ann" "pyarrow is ann" "nobody is let in" >"$work/secured_python"
check "shell, TLS and password" "$work/secured_shell" secured_shell
check "Python, TLS and password" "$work/secured_python" "$cache/venv/bin/python" examples/python_secured.py "grpc+tls://$address" "$work/cert.pem" ann
check "Java, JDBC, TLS and password" "$birds" java_example Birds \
  "useEncryption=true&tlsRootCerts=$work/cert.pem&user=ann&password=$SKEIN_PASSWORD"
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
