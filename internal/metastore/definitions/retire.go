package definitions

import (
	"cmp"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/internal/schema/tableoption"
)

// retire removes a table from the name space. It keeps the table if it has history, and deletes it otherwise. heir is
// the hidden table that is about to replace it, or 0.
func retire(s *Set, id catalog.TableID, cause metastore.RetireCause, heir catalog.TableID, referrers []metastore.ChildKey) {
	old := s.tables.Stored(id)
	if s.Now == 0 || old.Hidden || old.Table.Temporary != nil { // The entries of earlier releases replay as they did.
		s.history.Remove(id)
		return
	}
	lineage := old.History.LineageOf(old.Table)
	if heir != 0 {
		s.tables.Amend(s.tables.Stored(heir), func(r *tableset.Record) { r.History = &catalog.History{Lineage: lineage} })
	}
	if cause == metastore.TableRewritten {
		followChild(s.tables, id, heir)
	}
	// A table that only its own transaction has seen is kept only if it replaced an earlier one.
	unseen := old.Table.Defined == s.Now && len(old.History.OrEmpty().Former) == 0
	if s.host.HistoryRetention(old.Table) == 0 || unseen && (heir != 0 || lineage == id) {
		s.history.passSeal(old, metastore.RetiredTable{Table: old.Table, Retirement: metastore.Retirement{At: s.Now, Cause: cause}})
		s.history.Discard(old)
		return
	}
	end := &tableset.Retirement{Retirement: metastore.Retirement{At: s.Now, Cause: cause}}
	if cause != metastore.TableRewritten { // Its heir has taken the sequences and the foreign keys.
		end.Sequences, end.Referrers = s.sequences.of(old.Table), referrers
		for _, v := range readersOf(s, id) {
			switch v.ref.kind {
			case relationKind:
				end.Views = append(end.Views, s.tables.Relation(catalog.TableID(v.ref.id)).QualifiedName())
			case objectKind:
				end.Functions = append(end.Functions, s.objects.get(catalog.ObjectID(v.ref.id)).Signature())
			}
		}
	}
	s.host.RetireTablets(id)
	s.tables.Release(tableset.Name{Schema: old.Table.Schema, Name: old.Table.Name})
	s.tables.Amend(old, func(r *tableset.Record) {
		r.Hidden, r.Retired = true, end
		// The caller may still raise the version. No writer has this epoch.
		r.Table.Lock, r.Table.WriteEpoch = nil, s.Counters.Version+1
		if cause == metastore.TableRewritten {
			r.Table.ForeignKeys = nil
		}
	})
	s.HistoryGrew = true
}

// markRestored records that RESTORE TABLE has rewritten a table. The new table may lack some of its foreign keys and
// sequences, which undoing the restore brings back.
func markRestored(s *Set, old *catalog.Table) {
	if r := s.tables.Stored(old.ID); r != nil {
		s.tables.Amend(r, func(r *tableset.Record) {
			r.Retired.Restored, r.Retired.Sequences, r.Table.ForeignKeys = true, s.sequences.of(old), old.ForeignKeys
		})
	}
}

// removeTable retires a table, and deletes its copy and the foreign keys that reference it. The
// caller removes its sequences.
func removeTable(s *Set, id catalog.TableID, cause metastore.RetireCause, heir catalog.TableID) {
	referrers := referrers(s.tables, id)
	dropForeignKeysTo(s.tables, id)
	s.RemoveCopy(s.tables.Stored(id).Table)
	retire(s, id, cause, heir, referrers)
}

// RevertRetired undoes a transaction's changes to the tables that it later dropped or replaced. The transaction's
// writes to such a table are discarded, so the stored rows may violate its last definition.
func (s *Set) RevertRetired(before *Set, changes []metastore.CatalogChange) {
	altered, copies := map[catalog.TableID]bool{}, map[catalog.TableID]catalog.TableID{}
	for _, c := range changes {
		if c.Alter != nil {
			altered[c.Alter.ID], copies[c.Alter.ID] = true, cmp.Or(c.Copy, copies[c.Alter.ID])
		}
	}
	for _, id := range slices.Sorted(maps.Keys(altered)) {
		was, last := before.tables.Relation(id), id
		for steps := len(copies); steps > 0 && copies[last] != 0; steps-- {
			last = copies[last]
		}
		if r := s.tables.Stored(id); was == nil || r == nil || r.Retired == nil || s.tables.Active(last) != nil {
			continue
		}
		// retire has discarded a copy that was replaced.
		end, keys := tableset.Retirement{Retirement: metastore.Retirement{At: s.Now, Cause: metastore.TableReplaced}}, was.ForeignKeys
		if r := s.tables.Stored(last); r != nil {
			if end, keys = *r.Retired, r.Table.ForeignKeys; last != id {
				s.history.Discard(r)
				followChild(s.tables, last, id)
			}
		}
		end.Seal = s.history.storable(metastore.SealOf(s.tables.Stored(id).Public())) // of the last definition
		end.Sequences, end.Referrers = before.sequences.of(was), slices.Clone(end.Referrers)
		for i := range end.Referrers {
			end.Referrers[i].Key.Parent = id
		}
		// UNDROP checks the foreign keys to other tables, but not those to the table itself.
		keys = slices.Concat(
			slices.DeleteFunc(slices.Clone(was.ForeignKeys), func(k catalog.ForeignKey) bool { return k.Parent != 0 }),
			slices.DeleteFunc(slices.Clone(keys), func(k catalog.ForeignKey) bool {
				at := was.ForeignKeyNamed(k.Name)
				return k.Parent == 0 || at < 0 || was.ForeignKeys[at].Parent == 0 || !slices.Equal(k.Columns, was.ForeignKeys[at].Columns)
			}))
		s.tables.Amend(s.tables.Stored(id), func(r *tableset.Record) {
			t := r.Table
			t.Columns, t.NextColumnID, t.PrimaryKey, t.Partitioning = was.Columns, was.NextColumnID, was.PrimaryKey, was.Partitioning
			t.KeyName, t.Checks, t.Indexes, t.ForeignKeys = was.KeyName, was.Checks, was.Indexes, keys
			tableoption.CopyWithColumns(t, was)
			r.Retired = &end
		})
	}
	revertRetiredPolicies(s, before)
}
