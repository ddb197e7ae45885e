// Package ddl changes table definitions through the meta group, for DDL statements
// and for ingests. An operation waits until this gateway's metadata includes the
// change. The caller resolves names and checks permissions.
package ddl
