package definitions

import (
	"bytes"
	"encoding/json"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// storeRebound stores the Readers of a table's new definition. It may fail after a change, so it must
// be tried on a fork.
func storeRebound(s *Set, t *catalog.Table, d *metastore.Definition) *sqlstate.Error {
	if t.Mirror == "" && len(d.Readers) == 0 {
		return nil
	}
	outdated := sqlstate.New(sqlstate.SerializationFailure, "another statement has changed a view, policy or function that reads table %s", t.QualifiedName()).
		WithHint("Run the transaction again.")
	retyped := []*catalog.Table{{ID: t.ID, Columns: d.Columns}}
	for _, r := range d.Readers {
		stored, ok := reboundReader(s, r)
		if !ok {
			return outdated
		}
		stored.View = &r.New
		updateReaders(s, stored)
		if s.tables.View(r.Relation) == nil {
			continue
		}
		v := *s.tables.Relation(r.Relation)
		v.Columns = slices.Clone(v.Columns)
		if len(v.Columns) != len(r.Columns) {
			return outdated
		}
		for i, c := range r.Columns {
			v.Columns[i].Type, v.Columns[i].MaxLength, v.Columns[i].Declared, v.Columns[i].Domain = c.Type, c.MaxLength, c.Declared, c.Domain
		}
		if err := updateCopies(s, &v); err != nil {
			return err
		}
		s.Counters.Version++
		v.Version = s.Counters.Version
		s.tables.Update(&v)
		retyped = append(retyped, &v)
	}
	for _, source := range retyped {
		if slices.ContainsFunc(readersOf(s, source.ID), func(r reader) bool { return r.View.Retyped(source) != nil }) {
			return outdated
		}
	}
	return nil
}

// reboundReader finds the reader that r replaces, and fails if it has changed since.
func reboundReader(s *Set, r metastore.Rebound) (reader, bool) {
	wanted := relationRef(r.Relation)
	if r.Function != 0 {
		wanted = objectRef(r.Function)
	} else if r.Policy != "" {
		wanted = policyRef(r.Relation, r.Policy)
	}
	for _, stored := range s.kinds[wanted.kind].(readerKind).readers(&scope{ids: []uint64{wanted.id}}) {
		if stored.ref == wanted && stored.check == r.Check {
			// Whether a list is empty or nil depends on the replica's restarts. A View always has an encoding.
			now, _ := json.Marshal(stored.View)
			then, _ := json.Marshal(r.Old)
			return stored, bytes.Equal(now, then)
		}
	}
	return reader{}, false
}
