package metastore

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"skein/catalog"
)

// The lists that these lookups return are new, and ordered by id.

// VisibleTable returns the one of s.Tables with an id, or nil.
func VisibleTable(s *MetaSnapshot, id catalog.TableID) *catalog.Table {
	t, _ := relationList.find(s.Tables, s.by.tables, id)
	return t
}

// TablesIn returns the visible tables of a schema.
func TablesIn(s *MetaSnapshot, schema string) []*catalog.Table {
	return relationList.all(s.Tables, s.by.tables, nameTerm(bySchema, schema, ""), func(t *catalog.Table) bool { return t.Schema == schema })
}

// ViewsIn returns the views of a schema that are not materialized.
func ViewsIn(s *MetaSnapshot, schema string) []*catalog.Table {
	return relationList.all(s.Views, s.by.views, nameTerm(bySchema, schema, ""), func(t *catalog.Table) bool { return t.Schema == schema })
}

// SequencesIn returns the sequences of a schema.
func SequencesIn(s *MetaSnapshot, schema string) []*SequenceState {
	return sequenceList.all(s.Sequences, s.by.sequences, nameTerm(bySchema, schema, ""), func(q *SequenceState) bool { return q.Schema == schema })
}

// SequencesOwnedBy returns the sequences that belong to the columns of a table.
func SequencesOwnedBy(s *MetaSnapshot, table catalog.TableID) []*SequenceState {
	return sequenceList.all(s.Sequences, s.by.sequences, idTerm(byOwner, table), func(q *SequenceState) bool { return q.OwnerTable == table })
}

// ObjectsNamed returns the functions and types with a name.
func ObjectsNamed(s *MetaSnapshot, schema, name string) []*catalog.Object {
	return objectList.all(s.Objects, s.by.objects, nameTerm(byName, schema, name), func(o *catalog.Object) bool { return o.Schema == schema && o.Name == name })
}

// RetiredNamed returns the retired tables that had a name at their end.
func RetiredNamed(s *MetaSnapshot, schema, name string) []RetiredTable {
	return retiredList.all(s.Retired, s.by.retired, nameTerm(byName, schema, name), func(r RetiredTable) bool { return r.Table.Schema == schema && r.Table.Name == name })
}

// TablesWithIndex returns the visible tables of a schema that have an index or a primary key with a name.
func TablesWithIndex(s *MetaSnapshot, schema, name string) []*catalog.Table {
	has := func(t *catalog.Table) bool {
		return t.Schema == schema && (t.IndexNamed(name) >= 0 || len(t.PrimaryKey) > 0 && t.PrimaryKeyName() == name)
	}
	found := relationList.all(s.Tables, s.by.tables, nameTerm(byIndexName, schema, name), has)
	if t, ok := s.TableNamed(schema, strings.TrimSuffix(name, "_pkey")); ok && has(t) {
		found = append(found, t)
	}
	return orderedByID(found)
}

// TablesWithConstraint returns the visible tables of a schema that have a constraint with a name.
func TablesWithConstraint(s *MetaSnapshot, schema, name string) []*catalog.Table {
	has := func(t *catalog.Table) bool {
		_, exists := t.DeferralOf(name)
		return exists && t.Schema == schema
	}
	keyed := slices.DeleteFunc(TablesWithIndex(s, schema, name), func(t *catalog.Table) bool { return !has(t) })
	return orderedByID(append(keyed, relationList.all(s.Tables, s.by.tables, nameTerm(byConstraintName, schema, name), has)...))
}

// TablesWithDomain returns the visible tables, apart from materialized views, that have a column of a domain or of one
// that is based on it.
func TablesWithDomain(s *MetaSnapshot, id catalog.ObjectID) []*catalog.Table {
	return orderedByID(relationList.all(s.Tables, s.by.tables, idTerm(byDomain, id), func(t *catalog.Table) bool {
		return t.View == nil && slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return c.HasDomain(id) })
	}))
}

// ViewsOn returns the views, including materialized ones, whose queries name a relation.
func ViewsOn(s *MetaSnapshot, id catalog.TableID) []*catalog.Table {
	reads := func(t *catalog.Table) bool {
		return t.View != nil && slices.ContainsFunc(t.View.Sources, func(source catalog.ViewSource) bool { return source.Table == id })
	}
	source := idTerm(bySource, id)
	return orderedByID(append(relationList.all(s.Views, s.by.views, source, reads), relationList.all(s.Tables, s.by.tables, source, reads)...))
}

// orderedByID sorts a list in place, and removes duplicates.
func orderedByID(list []*catalog.Table) []*catalog.Table {
	slices.SortFunc(list, func(a, b *catalog.Table) int { return cmp.Compare(a.ID, b.ID) })
	return slices.Compact(list)
}

// Trait is a property by which tables can be listed.
type Trait uint64

// The traits.
const (
	HasTTL Trait = iota
	HasRowSecurity
	IsLocked
	IsTemporary
	ListsMirrors // it has the name catalog.MirrorsTable
	IsMaintained
)

var traits = [...]func(*catalog.Table) bool{
	HasTTL:         func(t *catalog.Table) bool { return t.TTL != nil },
	HasRowSecurity: func(t *catalog.Table) bool { return t.RowSecurity != nil },
	IsLocked:       func(t *catalog.Table) bool { return t.Lock != nil },
	IsTemporary:    func(t *catalog.Table) bool { return t.Temporary != nil },
	ListsMirrors:   func(t *catalog.Table) bool { return t.Name == catalog.MirrorsTable },
	IsMaintained:   (*catalog.Table).Maintained,
}

// TablesWith returns the visible tables that have a trait.
func TablesWith(s *MetaSnapshot, trait Trait) []*catalog.Table {
	return relationList.all(s.Tables, s.by.tables, idTerm(byTrait, trait), traits[trait])
}

// AnyTableWith reports whether a visible table has a trait.
func AnyTableWith(s *MetaSnapshot, trait Trait) bool {
	_, found := relationList.first(s.Tables, s.by.tables, idTerm(byTrait, trait), traits[trait])
	return found
}

// ChangedTables yields both versions of each table of EachTable that two snapshots do not share, or that they have in
// different lists. A version is nil if its snapshot lacks the table. It ignores changes of Histories.
func ChangedTables(before, after *MetaSnapshot) iter.Seq2[*catalog.Table, *catalog.Table] {
	return func(yield func(_, _ *catalog.Table) bool) {
		ids := union(changedKeys(relationList.Order, before.Tables, after.Tables), changedKeys(hiddenList.Order, before.Hidden, after.Hidden),
			changedKeys(retiredList.Order, before.Retired, after.Retired), changedKeys(relationList.Order, before.Internal, after.Internal))
		for _, id := range ids {
			was, _ := before.Stored(id)
			if is, _ := after.Stored(id); !yield(was, is) {
				return
			}
		}
	}
}
