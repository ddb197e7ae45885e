package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/syntax"
)

func init() {
	registerDDL((*ddlBinder).dropTable, pgquery.ObjectType_OBJECT_TABLE)
	registerDDL((*ddlBinder).refuseDrop)
}

// DropTable removes tables or views. Without IfExists all must exist before any goes.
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

// refuseDrop refuses DROP of an object type that has no registration of its own.
func (b *ddlBinder) refuseDrop(s *pgquery.DropStmt) (Statement, error) {
	if err := b.OnlyFields(s, "objects", "remove_type", "behavior", "missing_ok"); err != nil {
		return nil, err
	}
	return nil, b.Unsupported(-1, "DROP %s", syntax.ObjectName(s.RemoveType))
}
