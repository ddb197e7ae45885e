package system

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
)

// bootstrapXID is the xmin of the rows that are built in, or older than all transaction numbers.
const bootstrapXID = 1

// ownerColumns has, for the tables whose rows each belong to one object, the column with the OID of that object or of its part.
var ownerColumns = map[string]string{
	"pg_attrdef": "adrelid", "pg_attribute": "attrelid", "pg_class": "oid", "pg_constraint": "oid", "pg_depend": "objid",
	"pg_description": "objoid", "pg_enum": "enumtypid", "pg_index": "indrelid", "pg_policy": "polrelid", "pg_proc": "oid",
	"pg_rewrite": "ev_class", "pg_sequence": "seqrelid", "pg_type": "oid",
}

// sharedTables are those whose rows metastore.SharedStamp covers.
var sharedTables = map[string]bool{
	"pg_auth_members": true, "pg_authid": true, "pg_database": true, "pg_db_role_setting": true, "pg_default_acl": true,
	"pg_namespace": true, "pg_shdescription": true,
}

// stamper computes the column xmin of one scan. A row's xmin may change while the row stays the same, but never the reverse.
type stamper struct {
	state  *State
	table  string
	column int // of xmin

	// The rows of one object follow each other.
	lastOID    int64
	lastNumber uint64
}

// newStamper returns nil if the scan does not read xmin, or the cluster keeps no stamps yet. The column is then NULL.
func newStamper(s *State, t *catalog.Table, r *rows) *stamper {
	if !isCatalogTable(t) || !r.needs("xmin") || !s.Meta.Compatibility.Open(compat.TransactionNumbers) {
		return nil
	}
	return &stamper{state: s, table: t.Name, column: r.layout.columns["xmin"], lastOID: -1}
}

// stamp sets xmin in the current row.
func (p *stamper) stamp(r *rows) {
	number, err := p.numberOf(r)
	if err != nil {
		r.refusal = err
	}
	r.current[p.column] = uint32(number)
	if number == 0 {
		r.current[p.column] = bootstrapXID
	}
}

func (p *stamper) numberOf(r *rows) (_ uint64, err error) {
	column, owned := ownerColumns[p.table]
	switch {
	case sharedTables[p.table]:
		return lastChange(p.state, metastore.SharedStamp)
	case !owned: // Some tables of built-in objects list only those that are in use.
		return lastChange(p.state, metastore.LatestStamp)
	}
	if oid, _ := integer(r.current[r.layout.columns[column]]); oid != p.lastOID {
		p.lastOID = oid
		p.lastNumber, err = lastChange(p.state, stampsOf(p.state, p.table, oid)...)
	}
	return p.lastNumber, err
}

// stampsOf returns the ids of the stamps that cover the rows of an OID in a table.
func stampsOf(s *State, table string, oid int64) []uint64 {
	x := indexOf(s)
	for e := range x.find(x.keyOf(oid)) {
		if e.owner.list == inSystem {
			return nil
		}
		if _, moved := x.holders[oid]; moved || x.contested[e.number] { // Another object can take or free the OID.
			break
		}
		return append(namedBy(s, e.owner), e.owner.id)
	}
	if oid < firstOID && (table == "pg_type" || table == "pg_proc") {
		return nil
	}
	return []uint64{metastore.LatestStamp}
}

// namedBy returns the ids of the relations and objects whose names or OIDs appear in the definition of an owner.
func namedBy(s *State, o *owner) (ids []uint64) {
	var queries []*catalog.View
	if t := o.table; t != nil {
		queries = append(queries, t.View)
		for _, k := range t.ForeignKeys {
			ids = append(ids, uint64(k.Parent))
		}
		for _, p := range t.RowSecurity.OrEmpty().Policies {
			queries = append(queries, p.Using, p.Check)
		}
	} else if object := s.Meta.Object(catalog.ObjectID(o.id)); object != nil && object.Function != nil {
		queries = append(queries, &object.Function.Body)
	}
	for _, query := range queries {
		for i := 0; query != nil && i < len(query.Sources); i++ {
			ids = append(ids, uint64(query.Sources[i].Table))
		}
		for i := 0; query != nil && i < len(query.Objects); i++ {
			ids = append(ids, uint64(query.Objects[i].ID))
		}
	}
	return slices.DeleteFunc(ids, func(id uint64) bool { return id == 0 }) // That is the table itself, or a system table.
}

// lastChange returns the highest transaction number of some stamps.
func lastChange(s *State, stamps ...uint64) (number uint64, _ error) {
	for _, id := range stamps {
		if metastore.IsUncommitted(s.Uncommitted, id) {
			return s.TransactionNumber()
		}
		number = max(number, metastore.LastChange(s.Meta, id))
	}
	return number, nil
}
