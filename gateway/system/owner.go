package system

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/types/coltype"
)

// owner is an element of one of the catalog's lists. The rows about a table's columns, indexes and constraints all
// belong to that table, so a lookup selects owners, and a fill function lists their rows.
type owner struct {
	list     ownerList
	id       uint64
	table    *catalog.Table           // of a table, a view or a system table
	sequence *metastore.SequenceState // of a sequence
	// keys are those that find the owner. The first ones are the OIDs of parts, before collisions are resolved.
	keys  []key
	parts []oidKey
}

// ownerList names a list of the catalog. An owner in an earlier list wins a collision of OIDs.
type ownerList uint8

const (
	inTables ownerList = iota
	inViews
	inSequences
	inObjects
	inSystem
	inSchemas
)

func (o *owner) compare(other *owner) int {
	return cmp.Or(cmp.Compare(o.list, other.list), cmp.Compare(o.id, other.id))
}

// key is something that an owner is looked up by.
type key struct {
	kind   keyKind
	number int64
	text   string
}

type keyKind uint8

const (
	byOID       keyKind = iota // of the owner or of a part
	byName                     // of the owner, an index or a constraint
	bySchema                   // with its OID and its name
	byReference                // the id of a relation that the owner depends on
	byStruct                   // the owner has a column of a struct type
)

// keyMaker lists the keys of owners for one protocol.
type keyMaker struct {
	postgreSQL bool
	flight     State // computes Flight's OIDs, which depend on no other object
}

func (m *keyMaker) addPart(o *owner, kind oidKind, part string, oid int64) {
	if k := (oidKey{kind, o.id, part}); m.postgreSQL {
		o.parts, oid = append(o.parts, k), k.attempt(0)
	}
	o.keys = append(o.keys, key{kind: byOID, number: oid})
}

func (m *keyMaker) addNames(o *owner, schema string, names ...string) *owner {
	o.keys = append(o.keys, key{bySchema, schemaOID(m.postgreSQL, schema), schema})
	for _, name := range names {
		o.keys = append(o.keys, key{kind: byName, text: name})
	}
	return o
}

func (o *owner) addReference(id catalog.TableID) {
	if id != 0 {
		o.keys = append(o.keys, key{kind: byReference, number: int64(id)})
	}
}

// relation lists the parts in the order in which they get their OIDs. That order must not change.
func (m *keyMaker) relation(list ownerList, t *catalog.Table) *owner {
	o, names := &owner{list: list, id: uint64(t.ID), table: t}, []string{t.Name}
	var queries []*catalog.View
	m.addPart(o, ofObject, "", RelationOID(t))
	if t.View != nil {
		m.addPart(o, ofRule, "", m.flight.ruleOID(t))
		queries = append(queries, t.View)
	}
	if len(t.PrimaryKey) > 0 {
		m.addPart(o, ofIndex, "", m.flight.keyOID(t))
		names = append(names, t.PrimaryKeyName())
	}
	for i, x := range t.Indexes {
		m.addPart(o, ofIndex, x.Name, m.flight.indexOID(t, i))
		names = append(names, x.Name)
	}
	for i, check := range t.Checks {
		m.addPart(o, ofCheck, check.Name, m.flight.checkOID(t, i))
		names = append(names, check.Name)
	}
	for i, k := range t.ForeignKeys {
		m.addPart(o, ofForeignKey, k.Name, m.flight.partOID(ofForeignKey, foreignKeyOIDs, t, i, k.Name))
		names = append(names, k.Name)
	}
	for i, p := range t.RowSecurity.OrEmpty().Policies {
		m.addPart(o, ofPolicy, p.Name, policyOID(&m.flight, t, i))
		queries = append(queries, p.Conditions()...)
	}
	for i := range t.Columns {
		if c := &t.Columns[i]; c.Default != "" || c.Generated != "" {
			m.addPart(o, ofDefault, strconv.Itoa(t.ColumnID(i)), m.flight.defaultOID(t, i))
		}
	}
	if m.postgreSQL && len(t.PrimaryKey) > 0 {
		m.addPart(o, ofKeyConstraint, "", 0)
	}
	for _, x := range t.Indexes {
		if m.postgreSQL && x.Constraint {
			m.addPart(o, ofKeyConstraint, x.Name, 0)
		}
	}
	for _, k := range t.ForeignKeys {
		o.addReference(k.Parent)
	}
	for _, query := range queries {
		for _, source := range query.Sources {
			o.addReference(source.Table)
		}
	}
	if slices.ContainsFunc(t.Columns, hasStruct) {
		o.keys = append(o.keys, key{kind: byStruct})
	}
	return m.addNames(o, t.Schema, names...)
}

func hasStruct(c catalog.Column) bool {
	leaf, _ := coltype.Leaf(c.Type)
	return leaf.ID() == arrow.STRUCT
}

func (m *keyMaker) sequence(q *metastore.SequenceState) *owner {
	o := &owner{list: inSequences, id: uint64(q.ID), sequence: q}
	m.addPart(o, ofSequence, "", m.flight.sequenceOID(q))
	o.addReference(q.OwnerTable)
	return m.addNames(o, q.Schema, q.Name)
}

// object has only OIDs, for the sake of collisions. Functions and types are not looked up.
func (m *keyMaker) object(of *catalog.Object) *owner {
	o := &owner{list: inObjects, id: uint64(of.ID)}
	m.addPart(o, ofObject, "", FunctionOID(of))
	for i := 0; of.Domain != nil && i < len(of.Domain.Checks); i++ {
		m.addPart(o, ofCheck, of.Domain.Checks[i].Name, domainCheckOID(&m.flight, of, i))
	}
	for i := 0; of.Enum != nil && i < len(of.Enum.Values); i++ {
		m.addPart(o, ofEnumValue, of.Enum.Values[i].Key, m.flight.enumValueOID(of, i))
	}
	return o
}

func (m *keyMaker) systemTable(position int, t *catalog.Table) *owner {
	oid := (&State{PostgreSQL: m.postgreSQL, Meta: &metastore.MetaSnapshot{}}).RelationOID(t)
	return m.addNames(&owner{list: inSystem, id: uint64(position), table: t, keys: []key{{kind: byOID, number: oid}}}, t.Schema, t.Name)
}

func (m *keyMaker) schema(name string) *owner { return m.addNames(&owner{list: inSchemas}, name) }
