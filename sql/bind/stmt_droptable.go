package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/syntax"
)

func init() {
	registerDDL((*ddlBinder).dropTable, pgquery.ObjectType_OBJECT_TABLE)
	registerDDL((*ddlBinder).refuseDrop)
}

// DropTable removes tables. Without IfExists all must exist before any goes.
type DropTable struct {
	Names    []TableName
	IfExists bool
}

func (d *DropTable) substitute(*substitution) (Statement, error) { return d, nil }

// dropTable binds DROP TABLE. CASCADE and RESTRICT are the same: nothing depends
// on a table.
func (b *ddlBinder) dropTable(s *pgquery.DropStmt) (*DropTable, error) {
	if err := b.OnlyFields(s, "objects", "remove_type", "behavior", "missing_ok"); err != nil {
		return nil, err
	}
	d := &DropTable{IfExists: s.MissingOk}
	for _, o := range s.Objects {
		parts := syntax.Strings(o.GetList().GetItems())
		switch len(parts) {
		case 1:
			d.Names = append(d.Names, TableName{"", parts[0]})
		case 2:
			d.Names = append(d.Names, TableName{parts[0], parts[1]})
		default:
			return nil, b.Unsupported(-1, "a table name of %d parts", len(parts))
		}
	}
	return d, nil
}

// refuseDrop refuses DROP of an object type that has no registration of its own.
func (b *ddlBinder) refuseDrop(s *pgquery.DropStmt) (Statement, error) {
	if err := b.OnlyFields(s, "objects", "remove_type", "behavior", "missing_ok"); err != nil {
		return nil, err
	}
	return nil, b.Unsupported(-1, "DROP %s", syntax.ObjectName(s.RemoveType))
}
