package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/syntax"
)

func init() {
	registerDDL((*ddlBinder).dropTable, pgquery.ObjectType_OBJECT_TABLE)
}

// DropTable drops tables or views. Without IfExists, it drops none unless all exist.
type DropTable struct {
	Names    []TableName
	IfExists bool
	// Views is the kind of the relations, or "" for tables.
	Views catalog.RelationKind
	// Cascade also removes the views and foreign keys that depend on them.
	Cascade bool
}

func (d *DropTable) substitute(*substitution) (Statement, error) { return d, nil }

// dropTable binds DROP TABLE and DROP [MATERIALIZED] VIEW.
func (b *ddlBinder) dropTable(s *pgquery.DropStmt) (*DropTable, error) {
	if err := b.OnlyFields(s, "objects", "remove_type", "behavior", "missing_ok"); err != nil {
		return nil, err
	}
	d := &DropTable{IfExists: s.MissingOk, Cascade: s.Behavior == pgquery.DropBehavior_DROP_CASCADE}
	if s.RemoveType != pgquery.ObjectType_OBJECT_TABLE {
		d.Views = relationKinds[s.RemoveType]
	}
	for _, o := range s.Objects {
		name, err := NameOf(syntax.Strings(o.GetList().GetItems()))
		if err != nil {
			return nil, err
		}
		d.Names = append(d.Names, name)
	}
	return d, nil
}

// ForeignKeyStatements returns the statements that add a foreign key, with its comment, to its table.
func ForeignKeyStatements(r catalog.Reference) []string {
	table, name := ddltext.QuoteIdent(r.Child.Schema)+"."+ddltext.QuoteIdent(r.Child.Name), ddltext.QuoteIdent(r.Key.Name)
	statements := []string{"ALTER TABLE " + table + " ADD CONSTRAINT " + name + " " + ddltext.FormatForeignKey(r)}
	if r.Key.Comment != "" {
		statements = append(statements, "COMMENT ON CONSTRAINT "+name+" ON "+table+" IS "+sqllex.QuoteString(r.Key.Comment))
	}
	return statements
}
