package system

import (
	"strings"

	"skein/catalog"
	"skein/sql/bind"
)

// index is a primary key or a secondary index, as the catalogs list it.
type index struct {
	catalog.Index
	oid      int64
	ordinals []int
	primary  bool
}

// indexesOf lists a table's primary key, and then its secondary indexes.
func indexesOf(t *catalog.Table) (list []index) {
	if len(t.PrimaryKey) > 0 {
		list = append(list, index{catalog.Index{Name: t.PrimaryKeyName(), Unique: true, Constraint: true, Comment: t.KeyComment}, keyOID(t), t.PrimaryKey, true})
	}
	for i, x := range t.Indexes {
		list = append(list, index{x, indexOIDs + tableOID(t)<<12 + int64(i), t.Ordinals(x.Columns), false})
	}
	return list
}

// keyConstraints lists a table's primary key and UNIQUE constraints.
func keyConstraints(t *catalog.Table) (list []index) {
	for _, x := range indexesOf(t) {
		if x.Constraint {
			list = append(list, x)
		}
	}
	return list
}

// constraintType returns the name of a key constraint's kind, and PostgreSQL's code.
func (x index) constraintType() (name, code string) {
	if x.primary {
		return "PRIMARY KEY", "p"
	}
	return "UNIQUE", "u"
}

func fillIndex(s *State, r *rows) {
	for _, t := range s.Meta.Tables {
		for _, x := range indexesOf(t) {
			n := len(x.ordinals)
			r.add(x.oid, tableOID(t), n, n, x.Unique, false, x.primary, false, true, false, !x.NotValid, true, true, false,
				ordinals(x.ordinals, "", " ", ""), strings.TrimSuffix(strings.Repeat("0 ", n), " "), nil, nil)
		}
	}
}

func fillIndexes(s *State, r *rows) {
	for _, t := range s.Meta.Tables {
		for _, x := range indexesOf(t) {
			r.add(t.Schema, t.Name, x.Name, nil, x.definition(t))
		}
	}
}

// definition is the statement that creates an index of t.
func (x index) definition(t *catalog.Table) string {
	create := "CREATE INDEX "
	if x.Unique {
		create = "CREATE UNIQUE INDEX "
	}
	return create + catalog.QuoteIdent(x.Name) + " ON " + t.QualifiedName() + " USING btree (" + columnNames(t, x.ordinals).(string) + ")"
}

// IndexDefinitions lists the statement of each index that the state's session sees, followed
// by the names of its columns.
func IndexDefinitions(s State) (list []bind.ObjectText) {
	s.hideTemporary()
	for _, t := range s.Meta.Tables {
		for _, x := range indexesOf(t) {
			list = append(list, bind.ObjectText{OID: x.oid, Text: x.definition(t)})
			for i, at := range x.ordinals {
				list = append(list, bind.ObjectText{OID: x.oid, Column: int64(i + 1), Text: catalog.QuoteIdent(t.Columns[at].Name)})
			}
		}
	}
	return list
}
