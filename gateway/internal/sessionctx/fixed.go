package sessionctx

import (
	"cmp"
	"strconv"

	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/metastore"
)

// FixesCatalog reports whether a transaction with these settings reads the catalog's tables as of its snapshot.
// pg_dump relies on reading all definitions and rows as of one moment. The transaction may be nil.
func FixesCatalog(t *txn.Transaction, settings *session.Settings) bool {
	if t == nil || !settings.PostgreSQL || !txn.KeepsSnapshot(cmp.Or(settings.Isolation, settings.DefaultIsolation)) ||
		!*cmp.Or(settings.ReadOnly, &settings.DefaultReadOnly) {
		return false
	}
	preview, _ := t.Preview() // It may have changed definitions before it became read-only.
	return preview == nil
}

// fixedBy returns the scope with the definitions of the transaction's snapshot, if FixesCatalog is true.
func (c *Scope) fixedBy(t *txn.Transaction, settings *session.Settings) *Scope {
	if !FixesCatalog(t, settings) {
		return c
	}
	_, meta := t.FixedSnapshot()
	if meta == nil {
		return c
	}
	out := *c
	out.fixed, out.Key = meta, c.Key+"\x11"+strconv.FormatUint(meta.Version, 10)
	return &out
}

// Definitions returns the metadata for functions such as pg_get_indexdef, which must agree with the system catalogs.
func (c *Scope) Definitions(present *metastore.MetaSnapshot) *metastore.MetaSnapshot {
	return cmp.Or(c.fixed, present)
}
