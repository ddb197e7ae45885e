package bind

import (
	"strings"

	"skein/catalog"
	"skein/sql/internal/ddltext"
	"skein/sql/parse"
)

func init() {
	registerVerb(parse.Undrop, (*binder).undrop)
}

// UndropTable is UNDROP TABLE.
type UndropTable struct {
	Name TableName
	// As is the new name. Each empty part is that of the dropped table.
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

// ForeignKeyStatements returns the statements that add a foreign key, with its comment, to its table.
func ForeignKeyStatements(r catalog.Reference) []string {
	table, name := ddltext.QuoteIdent(r.Child.Schema)+"."+ddltext.QuoteIdent(r.Child.Name), ddltext.QuoteIdent(r.Key.Name)
	statements := []string{"ALTER TABLE " + table + " ADD CONSTRAINT " + name + " " + ddltext.FormatForeignKey(r)}
	if r.Key.Comment != "" {
		statements = append(statements, "COMMENT ON CONSTRAINT "+name+" ON "+table+" IS '"+strings.ReplaceAll(r.Key.Comment, "'", "''")+"'")
	}
	return statements
}
