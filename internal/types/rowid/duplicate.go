package rowid

import (
	"skein/catalog"
	"skein/sqlstate"
)

// DuplicateKey returns error 23505 for an encoded primary key.
func DuplicateKey(table *catalog.Table, key []byte) *sqlstate.Error {
	return sqlstate.New(sqlstate.UniqueViolation,
		"duplicate key value violates unique constraint %q", table.PrimaryKeyName()).
		WithDetail("%s already exists.", table.DescribeKey(table.PrimaryKey, key)).
		Because(sqlstate.DuplicateKey, PrimaryKeyOf(table))
}

// PrimaryKeyOf names a table's primary key in an error.
func PrimaryKeyOf(table *catalog.Table) sqlstate.Object {
	return sqlstate.Object{Table: table.Name, Constraint: table.PrimaryKeyName()}
}
