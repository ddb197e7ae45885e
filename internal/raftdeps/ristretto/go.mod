module github.com/dgraph-io/ristretto/v2

go 1.26

require github.com/dgraph-io/ristretto v0.2.0
