// Package ingest loads streams of Arrow record batches into tables. Each ingest is
// one transaction. A new table stays hidden until its rows are committed. Ingest
// options choose the handling of key conflicts and make retries idempotent.
package ingest
