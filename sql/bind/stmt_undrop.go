package bind

import "skein/sql/parse"

func init() {
	registerVerb(parse.Undrop, (*binder).undrop)
}

// UndropTable is UNDROP TABLE.
type UndropTable struct {
	Name TableName
	// As is the new name. An empty part keeps the value that the dropped table had.
	As TableName
}

func (u *UndropTable) substitute(*substitution) (Statement, error) { return u, nil }

func (b *binder) undrop() (*UndropTable, error) {
	table, as := b.Statement().Undrop()
	err := b.CheckTableRef(table)
	if err == nil && as != nil {
		err = b.CheckTableRef(as)
	}
	if err != nil {
		return nil, err
	}
	return &UndropTable{
		Name: TableName{Schema: table.Schemaname, Name: table.Relname},
		As:   TableName{Schema: as.GetSchemaname(), Name: as.GetRelname()},
	}, nil
}
