package compiler

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// Policies finds the policies of a table, and records them with the statement.
func (c accessCatalog) Policies(t, view *catalog.Table) (*catalog.Table, []catalog.Policy, error) {
	if c.in.Role == privilege.System && view == nil {
		return nil, nil, nil
	}
	if t.Mirror != "" && t.AsOf == 0 && view == nil && c.in.MayChange(c.snapshot(), t) == nil { // A forced policy would make the mirror skip rows.
		return nil, nil, nil
	}
	need := privilege.Need{Object: privilege.Object{Kind: privilege.Table, ID: uint64(t.ID)}, Role: c.in.Role, Past: t.AsOf != 0}
	if view != nil {
		need.View = uint64(view.ID)
	}
	snap := c.snapshot()
	found, err := metastore.PoliciesFor(c.in.Catalog(snap), need)
	if need.Past && sqlstate.CodeOf(err) == sqlstate.UndefinedTable { // The transaction has dropped the table.
		found, err = metastore.PoliciesFor(snap.Meta, need)
	}
	if err != nil {
		return nil, nil, err
	}
	if need.Name = found.Digest(); !c.sources.bound && !slices.Contains(c.sources.needs, need) {
		c.sources.needs = append(c.sources.needs, need)
	}
	return found.Table, found.Policies, nil
}

// PolicyDigests returns a digest for each table that policies restrict in the statement. Different policies have
// different digests.
func (st *Statement) PolicyDigests() (digests []string) {
	for _, n := range st.Needs() {
		if metastore.HidesRows(n) {
			digests = append(digests, n.Name)
		}
	}
	return digests
}
