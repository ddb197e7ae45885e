package system

import (
	"encoding/binary"
	"hash/fnv"
	"strconv"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/types/pgtypes"
)

// These OIDs have PostgreSQL's values, because clients hard-code them.
const (
	ownerOID             = 10
	databaseOwnerOID     = 6171
	amHeap               = 2
	amBtree              = 403
	amHash               = 405
	catalogOID           = 11
	defaultOID           = 2200
	informationSchemaOID = 13207
	ownSchemaOID         = 14000 // The system tables that PostgreSQL lacks follow.
)

// In a Flight session, the OID of any other object is one of these bases plus an id.
const (
	firstOID       = pgtypes.FirstObject // of relations, functions and enum types
	hashedOID      = 1 << 30             // the start of the OIDs that are hashes of names
	enumArrayOIDs  = 1 << 39
	keyOIDs        = 1 << 40 // of primary keys
	rowTypeOIDs    = 1 << 41 // of tables' row types
	defaultOIDs    = 1 << 42 // of columns' defaults
	checkOIDs      = 1 << 50 // of CHECK constraints
	indexOIDs      = 1 << 53 // of secondary indexes
	foreignKeyOIDs = 1 << 56 // of foreign keys
	enumValueOIDs  = 1 << 58
	policyOIDs     = 1 << 60
)

// oidKey names an object in a PostgreSQL session, whose identifiers have 31 bits. A relation, function
// or enum type has pgtypes.ObjectOID. Any other object has a hash of its key.
type oidKey struct {
	kind oidKind
	id   uint64 // of the object, or of the one that it belongs to
	part string
}

type oidKind byte

const (
	ofObject oidKind = iota
	ofSequence
	ofIndex // The primary key has no part.
	ofCheck
	ofForeignKey
	ofDefault
	ofRule
	ofEnumValue
	ofPolicy
	ofKeyConstraint // The primary key has no part.
)

// attempt returns an object's candidate OID after n collisions.
func (k oidKey) attempt(n uint64) int64 {
	if k.kind == ofObject {
		return int64(pgtypes.ObjectOID(k.id + n))
	}
	return hashOID(string(binary.AppendUvarint(binary.AppendUvarint([]byte{byte(k.kind)}, k.id), n)) + k.part)
}

// oid returns the OID of an object. In a Flight session, that is the argument flight.
func (s *State) oid(k oidKey, flight int64) int64 {
	if !s.PostgreSQL {
		return flight
	}
	if oid, ok := indexOf(s).moved[k]; ok {
		return oid
	}
	return k.attempt(0)
}

func hashOID(name string) int64 {
	h := fnv.New32a()
	h.Write([]byte(name)) // never fails
	return hashedOID | int64(h.Sum32()>>2)
}

// DatabaseOID identifies the one database in the pg_catalog of a Flight session.
const DatabaseOID = 1

// DatabaseOIDFor identifies the database in a PostgreSQL or a Flight session. PostgreSQL's tools take a database with
// a lower OID than a user's objects for a template, and hide it. No relation has firstOID, because none has the id 0.
func DatabaseOIDFor(postgreSQL bool) int64 {
	if postgreSQL {
		return firstOID
	}
	return DatabaseOID
}

// RoleOID identifies a role in pg_catalog.
func RoleOID(role string) int64 { return roleOID(role) }

func roleOID(role string) int64 {
	switch role {
	case privilege.System, privilege.SystemName:
		return ownerOID
	case privilege.DatabaseOwner:
		return databaseOwnerOID
	}
	return hashOID(role)
}

// SchemaOID returns the identifier of a schema in a Flight session's pg_namespace.
func SchemaOID(name string) int64 {
	switch name {
	case ImplicitSchema:
		return catalogOID
	case catalog.DefaultSchema:
		return defaultOID
	}
	return hashOID(name)
}

// RelationOID returns the identifier of a table or view in a Flight session's pg_class.
func RelationOID(t *catalog.Table) int64 {
	if t.System {
		return hashOID(t.Schema + "." + t.Name)
	}
	return firstOID + int64(t.ID)
}

// FunctionOID returns the identifier of a user-defined function in a Flight session's pg_proc.
func FunctionOID(o *catalog.Object) int64 { return firstOID + int64(o.ID) }

// SchemaOID returns the identifier of a schema in pg_namespace.
func (s *State) SchemaOID(name string) int64 { return schemaOID(s.PostgreSQL, name) }

func schemaOID(postgreSQL bool, name string) int64 {
	switch {
	case postgreSQL && name == informationSchema:
		return informationSchemaOID
	case postgreSQL && name == Schema:
		return ownSchemaOID
	}
	return SchemaOID(name)
}

// RelationOID returns the identifier of a table, view or sequence in pg_class.
func (s *State) RelationOID(t *catalog.Table) int64 {
	if !t.System || !s.PostgreSQL {
		return s.oid(oidKey{ofObject, uint64(t.ID), ""}, RelationOID(t))
	}
	name := tableName{t.Schema, t.Name}
	if l := layouts().postgres[name]; l != nil {
		return l.oid
	}
	if q := s.Meta.SequenceNamed(t.Schema, t.Name); q != nil {
		return s.sequenceOID(q)
	}
	return ownSchemaOID + 1 + RelationOID(t)%(firstOID-ownSchemaOID-1) // A test checks that these differ.
}

// FunctionOID returns the identifier of a user-defined function in pg_proc.
func (s *State) FunctionOID(o *catalog.Object) int64 { return s.objectOID(o.ID) }

func (s *State) objectOID(id catalog.ObjectID) int64 {
	return s.oid(oidKey{ofObject, uint64(id), ""}, firstOID+int64(id))
}

// classOID identifies a table of pg_catalog.
func (s *State) classOID(name string) int64 {
	return s.RelationOID(&catalog.Table{Schema: ImplicitSchema, Name: name, System: true})
}

func (s *State) sequenceOID(q *metastore.SequenceState) int64 {
	return s.oid(oidKey{ofSequence, uint64(q.ID), ""}, hashOID(q.Schema+"."+q.Name))
}

func (s *State) rowTypeOID(t *catalog.Table) int64 {
	if s.PostgreSQL {
		return pgtypes.Derived + s.RelationOID(t)
	}
	return rowTypeOIDs + RelationOID(t)
}

func (s *State) arrayOID(item sqlType) int64 {
	switch {
	case item.oid < firstOID:
		t, _, _ := pgtypes.Find(uint32(item.oid))
		return int64(t.ArrayOID)
	case s.PostgreSQL:
		return pgtypes.Derived + item.oid
	}
	return enumArrayOIDs + item.oid
}

// keyConstraintOID identifies a primary key or a UNIQUE constraint. In a Flight session it has the OID of its index.
func keyConstraintOID(s *State, t *catalog.Table, part string, index int64) int64 {
	return s.oid(oidKey{ofKeyConstraint, uint64(t.ID), part}, index)
}

// keyOID identifies the index of a primary key.
func (s *State) keyOID(t *catalog.Table) int64 {
	return s.oid(oidKey{ofIndex, uint64(t.ID), ""}, keyOIDs+RelationOID(t))
}

// partOID returns the OID of the element at an index of one of a table's lists, such as its checks. first is the base
// of Flight's OIDs for that list.
func (s *State) partOID(kind oidKind, first int64, t *catalog.Table, at int, part string) int64 {
	return s.oid(oidKey{kind, uint64(t.ID), part}, first+RelationOID(t)<<12+int64(at))
}

func (s *State) indexOID(t *catalog.Table, at int) int64 {
	return s.partOID(ofIndex, indexOIDs, t, at, t.Indexes[at].Name)
}

func (s *State) checkOID(t *catalog.Table, at int) int64 {
	return s.partOID(ofCheck, checkOIDs, t, at, t.Checks[at].Name)
}

func (s *State) defaultOID(t *catalog.Table, column int) int64 {
	return s.partOID(ofDefault, defaultOIDs, t, column, strconv.Itoa(t.ColumnID(column)))
}

// ruleOID identifies the row of a view in pg_rewrite, which a Flight session lacks.
func (s *State) ruleOID(view *catalog.Table) int64 {
	return s.oid(oidKey{ofRule, uint64(view.ID), ""}, 0)
}

func (s *State) enumValueOID(o *catalog.Object, at int) int64 {
	return s.oid(oidKey{ofEnumValue, uint64(o.ID), o.Enum.Values[at].Key}, enumValueOIDs+int64(o.ID)<<16+int64(at))
}
