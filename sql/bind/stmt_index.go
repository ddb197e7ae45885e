package bind

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/syntax"
	"skein/sql/internal/tabledef"
	"skein/sqlstate"
)

func init() {
	registerDDL((*ddlBinder).createIndex)
	registerDDL((*ddlBinder).dropIndex, pgquery.ObjectType_OBJECT_INDEX)
	registerDDL((*ddlBinder).renameIndex, pgquery.ObjectType_OBJECT_INDEX)
}

// CreateIndex is CREATE INDEX.
type CreateIndex struct {
	// Name is "" if the statement has none. A name is then derived from the table's.
	Name        string
	IfNotExists bool
	// Alter adds the index.
	Alter *AlterTable
}

func (c *CreateIndex) substitute(*substitution) (Statement, error) { return c, nil }

func (b *ddlBinder) createIndex(stmt *pgquery.IndexStmt) (*CreateIndex, error) {
	if stmt.NullsNotDistinct {
		return nil, b.Unsupported(stmt.Relation.GetLocation(), "NULLS NOT DISTINCT")
	}
	if err := b.OnlyFields(stmt, "idxname", "relation", "access_method", "index_params", "index_including_params", "unique", "concurrent", "if_not_exists", "where_clause", "options"); err != nil {
		return nil, err
	}
	if err := b.definitions().CheckIndexMethod(stmt); err != nil {
		return nil, err
	}
	alter, err := b.alteration(stmt.Relation, false)
	if err != nil {
		return nil, err
	}
	alter.Actions = []AlterAction{tabledef.IndexAction(stmt)}
	return &CreateIndex{Name: stmt.Idxname, IfNotExists: stmt.IfNotExists, Alter: alter}, nil
}

// DropIndex is DROP INDEX.
type DropIndex struct {
	Names    []TableName
	IfExists bool
	// Cascade also drops the foreign keys that need the indexes.
	Cascade bool

	origin *binder
}

func (d *DropIndex) substitute(*substitution) (Statement, error) { return d, nil }

func (b *ddlBinder) dropIndex(stmt *pgquery.DropStmt) (*DropIndex, error) {
	if err := b.OnlyFields(stmt, "objects", "remove_type", "behavior", "missing_ok", "concurrent"); err != nil {
		return nil, err
	}
	d := &DropIndex{IfExists: stmt.MissingOk, Cascade: stmt.Behavior == pgquery.DropBehavior_DROP_CASCADE, origin: b.lookup}
	for _, o := range stmt.Objects {
		name, err := NameOf(syntax.Strings(o.GetList().GetItems()))
		if err != nil {
			return nil, err
		}
		d.Names = append(d.Names, name)
	}
	return d, nil
}

// From returns the statement that drops an index of a table. It refuses an index that belongs to a constraint.
func (d *DropIndex) From(t *catalog.Table, name string) (*AlterTable, error) {
	if at := t.IndexNamed(name); at < 0 || t.Indexes[at].Constraint {
		return nil, sqlstate.New(sqlstate.DependentObjects, "index %q belongs to a constraint of table %s", name, t.QualifiedName()).
			WithHint("Use ALTER TABLE ... DROP CONSTRAINT.")
	}
	return &AlterTable{
		Name: TableName{t.Schema, t.Name}, IfExists: d.IfExists, origin: d.origin, Actions: []AlterAction{tabledef.DropConstraintAction(name, d.IfExists, d.Cascade)},
	}, nil
}

// namesIndex reports whether the relation of an ALTER TABLE is an index. As in PostgreSQL, the statement then means ALTER INDEX.
func (b *ddlBinder) namesIndex(r *pgquery.RangeVar) bool {
	indexes := b.lookup.Env.Relations.IndexNames
	return indexes != nil && indexes.NamesIndex(b.lookup.Resolver.Ctx, r.Schemaname, r.Relname)
}

// RenameIndex is ALTER INDEX ... RENAME TO.
type RenameIndex struct {
	Name     TableName
	NewName  string
	IfExists bool

	origin *binder
}

func (r *RenameIndex) substitute(*substitution) (Statement, error) { return r, nil }

func (b *ddlBinder) renameIndex(stmt *pgquery.RenameStmt) (*RenameIndex, error) {
	if err := b.OnlyFields(stmt, "rename_type", "relation_type", "relation", "newname", "behavior", "missing_ok"); err != nil {
		return nil, err
	}
	named, err := b.alteration(stmt.Relation, stmt.MissingOk)
	if err != nil {
		return nil, err
	}
	return &RenameIndex{Name: named.Name, NewName: stmt.Newname, IfExists: stmt.MissingOk, origin: b.lookup}, nil
}

// Of returns the statement that renames the index, which belongs to t.
func (r *RenameIndex) Of(t *catalog.Table) *AlterTable {
	return &AlterTable{
		Name: TableName{t.Schema, t.Name}, origin: r.origin, Actions: []AlterAction{{Kind: RenameConstraint, Name: r.Name.Name, NewName: r.NewName}},
	}
}

// AlterIndex is ALTER INDEX with SET, RESET, ALTER COLUMN or OWNER TO.
type AlterIndex struct {
	Name     TableName
	IfExists bool
	// Owners are the roles of OWNER TO. They must exist, although an index keeps the owner of its table.
	Owners []string

	actions []AlterAction
	origin  *binder
}

func (a *AlterIndex) substitute(*substitution) (Statement, error) { return a, nil }

func (b *ddlBinder) alterIndex(stmt *pgquery.AlterTableStmt) (*AlterIndex, error) {
	named, err := b.alteration(stmt.Relation, stmt.MissingOk)
	if err != nil {
		return nil, err
	}
	var owners []string
	for _, node := range stmt.Cmds {
		if cmd := node.GetAlterTableCmd(); cmd.Subtype == pgquery.AlterTableType_AT_ChangeOwner {
			owners = append(owners, b.roles.roleName(cmd.Newowner))
		}
	}
	actions, err := b.definitions().IndexActions(stmt)
	return &AlterIndex{Name: named.Name, IfExists: stmt.MissingOk, Owners: owners, actions: actions, origin: b.lookup}, err
}

// Of returns the statement that alters the index, which belongs to t.
func (a *AlterIndex) Of(t *catalog.Table) *AlterTable {
	return &AlterTable{Name: TableName{t.Schema, t.Name}, origin: a.origin, Actions: a.actions}
}

// BoundIndex has the expressions of an index, over the columns of its table.
type BoundIndex = tabledef.BoundIndex

// BindIndex binds the stored expressions of a computed index.
func BindIndex(ctx context.Context, t *catalog.Table, x catalog.Index) (BoundIndex, error) {
	return tabledef.BindIndex(ctx, t, x)
}

// IndexClasses returns the positions in opclass.All of a keyless index's classes.
func IndexClasses(ctx context.Context, t *catalog.Table, x catalog.Index) ([]int, error) {
	return tabledef.IndexClasses(ctx, t, x)
}

// IndexElement describes one column or expression of an index's key.
type IndexElement = ddltext.IndexElement

// IndexElements lists the key of an index.
func IndexElements(t *catalog.Table, x catalog.Index) []IndexElement {
	return ddltext.IndexElements(t, x)
}

// FormatIndexKey writes the end of a CREATE INDEX: the key, and the predicate if there is one.
func FormatIndexKey(t *catalog.Table, x catalog.Index) string { return ddltext.FormatIndexKey(t, x) }
