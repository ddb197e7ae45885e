package metastore

import (
	"hash/maphash"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sorted"
)

// indexes speed up the lookups of a snapshot. Each is used only while the snapshot has the very slice or map that it
// was made from. A copy of a snapshot with another list is therefore still right: its lookups walk that list.
type indexes struct {
	tables, views *listIndex[*catalog.Table, catalog.TableID]
	hidden        *listIndex[HiddenTable, catalog.TableID]
	retired       *listIndex[RetiredTable, catalog.TableID]
	sequences     *listIndex[*SequenceState, catalog.SequenceID]
	objects       *listIndex[*catalog.Object, catalog.ObjectID]
	schemas       *listIndex[Schema, string]
	histories     *historyIndex
}

// Index gives a snapshot that is not shared yet the indexes of its lists, which must not be modified afterwards. It
// derives them from those of similar, by the elements that the two do not share. similar may be nil, or s itself.
func Index(s, similar *MetaSnapshot) {
	var old indexes
	if similar != nil {
		old = similar.by
	}
	s.by = indexes{
		tables: indexList(relationList, s.Tables, old.tables), views: indexList(relationList, s.Views, old.views),
		hidden: indexList(hiddenList, s.Hidden, old.hidden), retired: indexList(retiredList, s.Retired, old.retired),
		sequences: indexList(sequenceList, s.Sequences, old.sequences), objects: indexList(objectList, s.Objects, old.objects),
		schemas: indexList(schemaList, s.Schemas, old.schemas), histories: old.histories.of(s.Histories),
	}
}

// term is the hash of something that elements are looked up by. Hashes may collide, so a lookup tests what it finds.
type term uint64

type termKind uint64

const (
	byName termKind = iota
	bySchema
	byIndexName
	byConstraintName // of a foreign key or a CHECK
	byTablet
	byParent
	bySource
	byOwner
	byTrait
	byDomain
	byLowerName // of a relation whose name has capitals
)

var termSeed = maphash.MakeSeed()

func nameTerm(kind termKind, schema, name string) term {
	return idTerm(kind, 31*maphash.String(termSeed, schema)+maphash.String(termSeed, name))
}

func idTerm[ID ~uint64](kind termKind, id ID) term { return term(kind)<<56 ^ term(id) }

var (
	relationList = listKind[*catalog.Table, catalog.TableID]{sorted.By(func(t *catalog.Table) catalog.TableID { return t.ID }), relationTerms}
	hiddenList   = listKind[HiddenTable, catalog.TableID]{
		sorted.By(func(h HiddenTable) catalog.TableID { return h.Table.ID }),
		func(terms []term, h HiddenTable) []term { return storedTerms(terms, h.Table) },
	}
	retiredList = listKind[RetiredTable, catalog.TableID]{
		sorted.ByFunc(func(r RetiredTable) catalog.TableID { return r.Table.ID }, func(a, b *RetiredTable) bool {
			return a.Table == b.Table && a.Retirement == b.Retirement && a.Seal == b.Seal && slices.Equal(a.Sequences, b.Sequences)
		}),
		func(terms []term, r RetiredTable) []term { return storedTerms(terms, r.Table) },
	}
	sequenceList = listKind[*SequenceState, catalog.SequenceID]{
		sorted.By(func(q *SequenceState) catalog.SequenceID { return q.ID }),
		func(terms []term, q *SequenceState) []term {
			return append(terms, nameTerm(byName, q.Schema, q.Name), nameTerm(bySchema, q.Schema, ""), idTerm(byOwner, q.OwnerTable))
		},
	}
	objectList = listKind[*catalog.Object, catalog.ObjectID]{
		sorted.By(func(o *catalog.Object) catalog.ObjectID { return o.ID }),
		func(terms []term, o *catalog.Object) []term { return append(terms, nameTerm(byName, o.Schema, o.Name)) },
	}
	schemaList    = listKind[Schema, string]{Order: sorted.By(func(c Schema) string { return c.Name })}
	userList      = sorted.By(func(u User) string { return u.Name })
	boundsList    = sorted.By(func(b *catalog.TabletBounds) catalog.TabletID { return b.Tablet })
	successorList = sorted.ByFunc(func(s Successor) catalog.TabletID { return s.Tablet }, func(a, b *Successor) bool {
		return a.Tablet == b.Tablet && a.Table == b.Table && slices.Equal(a.Followers, b.Followers)
	})
)

// storedTerms appends the terms that hidden and retired tables have too.
func storedTerms(terms []term, t *catalog.Table) []term {
	for i := range t.Tablets {
		terms = append(terms, idTerm(byTablet, t.Tablets[i].ID))
	}
	for _, key := range t.ForeignKeys {
		terms = append(terms, idTerm(byParent, parentOf(t, key)))
	}
	if t.StateOf != 0 {
		terms = append(terms, idTerm(byOwner, t.StateOf))
	}
	return append(terms, nameTerm(byName, t.Schema, t.Name))
}

func relationTerms(terms []term, t *catalog.Table) []term {
	terms = append(storedTerms(terms, t), nameTerm(bySchema, t.Schema, ""))
	if lower := strings.ToLower(t.Name); lower != t.Name {
		terms = append(terms, nameTerm(byLowerName, t.Schema, lower))
	}
	if t.KeyName != "" { // The default name follows from that of the table.
		terms = append(terms, nameTerm(byIndexName, t.Schema, t.KeyName))
	}
	for i := range t.Indexes {
		terms = append(terms, nameTerm(byIndexName, t.Schema, t.Indexes[i].Name))
	}
	for i := range t.ForeignKeys {
		terms = append(terms, nameTerm(byConstraintName, t.Schema, t.ForeignKeys[i].Name))
	}
	for i := range t.Checks {
		terms = append(terms, nameTerm(byConstraintName, t.Schema, t.Checks[i].Name))
	}
	for i := range t.Columns {
		for _, d := range t.Columns[i].Domains() {
			terms = append(terms, idTerm(byDomain, d.ID))
		}
	}
	if t.View != nil {
		for _, source := range t.View.Sources {
			terms = append(terms, idTerm(bySource, source.Table))
		}
	}
	for trait, has := range traits {
		if has(t) {
			terms = append(terms, idTerm(byTrait, Trait(trait)))
		}
	}
	return terms
}
