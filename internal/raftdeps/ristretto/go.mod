module github.com/dgraph-io/ristretto/v2

go 1.27.0

require github.com/dgraph-io/ristretto v0.2.0
