package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

func init() {
	registerDDL((*ddlBinder).createTable)
}

// CreateTable describes a new table. Its Table has no ids, tablets or version;
// Replicas and Partitioning.Buckets hold the values of this struct.
type CreateTable struct {
	Table       *catalog.Table
	IfNotExists bool
	// Replace drops the table of the same name, if there is one.
	Replace bool
	// Temporary tables are the session's own; their schema, which is empty here, is
	// for whoever runs the statement to give.
	Temporary bool
	// DropOnCommit says that the temporary table ends with its transaction.
	DropOnCommit bool
	// Tablets is how many tablets to cut the table into: for hash partitioning
	// even runs of buckets, for ranges len(Splits)+1, else 1.
	Tablets int
	// Replicas of each tablet; 0 leaves the choice to the cluster.
	Replicas int
	// Buckets of the hash space, 0 when the table is not hash partitioned.
	Buckets uint32
	// Splits are the lowest keys of the second and later range tablets, one
	// literal of the partition column's type each, ascending.
	Splits []*planner.Literal
}

func (c *CreateTable) substitute(*substitution) (Statement, error) { return c, nil }

// Bounds and defaults of a new table.
const (
	// DefaultBuckets is the number of hash buckets of a table that names none.
	DefaultBuckets = 256

	maxBuckets  = 1 << 16
	maxTablets  = 4096
	maxReplicas = 9

	// MaxColumns bounds the columns of a table.
	MaxColumns = 1600
)

// creation is a CREATE TABLE while it is bound.
type creation struct {
	*ddlBinder
	stmt    *pgquery.CreateStmt
	out     *CreateTable
	table   *catalog.Table
	options tableOptions
}

// createTable binds CREATE TABLE.
func (b *ddlBinder) createTable(stmt *pgquery.CreateStmt) (*CreateTable, error) {
	c, err := b.newCreation(stmt)
	if err != nil {
		return nil, err
	}
	for _, step := range []func() error{c.columns, c.tableConstraints, c.checkKey, c.checkIndexes, c.foreignKeys, c.readOptions, c.partition} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	return c.out, nil
}

// newCreation binds the name and the persistence of a new table.
func (b *ddlBinder) newCreation(stmt *pgquery.CreateStmt) (*creation, error) {
	if stmt.Partbound != nil {
		return nil, b.Unsupported(stmt.Relation.GetLocation(), "PARTITION OF")
	}
	if stmt.Oncommit == pgquery.OnCommitAction_ONCOMMIT_DELETE_ROWS {
		return nil, b.Unsupported(-1, "ON COMMIT DELETE ROWS").WithHint("Use ON COMMIT DROP, and create the table in each transaction.")
	}
	if err := b.OnlyFields(stmt, "relation", "table_elts", "partspec", "options", "if_not_exists", "oncommit"); err != nil {
		return nil, err
	}
	schema, temporary, err := b.newTableSchema(stmt.Relation)
	if err != nil {
		return nil, err
	}
	if stmt.Oncommit > pgquery.OnCommitAction_ONCOMMIT_NOOP && !temporary {
		return nil, b.ErrorAt(sqlstate.InvalidTableDefinition, stmt.Relation.Location, "ON COMMIT can only be used on temporary tables")
	}
	c := &creation{
		ddlBinder: b, stmt: stmt,
		table: &catalog.Table{Schema: schema, Name: stmt.Relation.Relname},
	}
	c.out = &CreateTable{Table: c.table, IfNotExists: stmt.IfNotExists, Temporary: temporary, DropOnCommit: stmt.Oncommit == pgquery.OnCommitAction_ONCOMMIT_DROP}
	if c.out.Replace = b.ReplacesTable(); c.out.Replace && stmt.IfNotExists {
		return nil, b.ErrorAt(sqlstate.SyntaxError, stmt.Relation.Location, "OR REPLACE cannot be combined with IF NOT EXISTS")
	}
	return c, nil
}

// columns binds the column definitions, so that table constraints can refer
// to columns that follow them.
func (c *creation) columns() error {
	for _, n := range c.stmt.TableElts {
		switch e := n.GetNode().(type) {
		case *pgquery.Node_ColumnDef:
			if err := c.column(e.ColumnDef); err != nil {
				return err
			}
		case *pgquery.Node_Constraint:
		case *pgquery.Node_TableLikeClause:
			if err := c.like(e.TableLikeClause); err != nil {
				return err
			}
		default:
			return c.UnsupportedNode(n, "")
		}
	}
	switch n := len(c.table.Columns); {
	case n == 0:
		return c.ErrorAt(sqlstate.InvalidTableDefinition, c.stmt.Relation.Location, "table %q has no columns", c.table.Name)
	case n > MaxColumns:
		return c.ErrorAt(sqlstate.ProgramLimitExceeded, c.stmt.Relation.Location, "table %q has %d columns, the limit is %d", c.table.Name, n, MaxColumns)
	}
	return nil
}

func (c *creation) column(def *pgquery.ColumnDef) error {
	if err := c.OnlyFields(def, "colname", "type_name", "is_local", "constraints"); err != nil {
		return err
	}
	if c.table.Column(def.Colname) >= 0 {
		return c.ErrorAt(sqlstate.DuplicateColumn, def.Location, "column %q is defined twice", def.Colname)
	}
	if def.TypeName == nil {
		return c.ErrorAt(sqlstate.SyntaxError, def.Location, "column %q has no type", def.Colname)
	}
	if column, ok := serialColumn(def); ok {
		c.table.Columns = append(c.table.Columns, column)
		return c.columnConstraints(def, len(c.table.Columns)-1)
	}
	t, err := sqltype.Resolve(c.Reporter, def.TypeName)
	if err != nil {
		return err
	}
	if t.RoundsIntervals() {
		return c.Unsupported(def.TypeName.Location, "an interval with fields or a precision as a column type")
	}
	c.table.Columns = append(c.table.Columns, catalog.Column{
		Name: def.Colname, Type: t.DataType, Nullable: true, MaxLength: t.MaxLength,
	})
	return c.columnConstraints(def, len(c.table.Columns)-1)
}

// newTableSchema is the schema that a CREATE TABLE puts its table into, none for
// a temporary one.
func (b *ddlBinder) newTableSchema(r *pgquery.RangeVar) (schema string, temporary bool, err error) {
	handled := []string{"schemaname", "relname", "inh", "relpersistence"}
	if err := b.OnlyFields(r, handled...); err != nil {
		return "", false, err
	}
	switch {
	case r.Relpersistence == "u":
		return "", false, b.Unsupported(r.Location, "an unlogged table")
	case r.Relpersistence == "t" && r.Schemaname != "" && r.Schemaname != querybind.TempSchema:
		return "", false, b.ErrorAt(sqlstate.InvalidTableDefinition, r.Location, "cannot create temporary relation in non-temporary schema")
	case r.Relpersistence == "t" || r.Schemaname == querybind.TempSchema:
		return "", true, nil
	case r.Schemaname != "":
		return r.Schemaname, false, nil
	}
	return querybind.CurrentSchema(b.session), false, nil
}
