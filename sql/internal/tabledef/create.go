package tabledef

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/dialect"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// Bounds and defaults of a new table.
const (
	// DefaultBuckets is the number of hash buckets of a table that names none.
	DefaultBuckets = 256

	maxBuckets = 1 << 16
	maxTablets = 4096

	// MaxColumns bounds the columns of a table.
	MaxColumns = 1600
)

// Layout is how a new table is cut into tablets.
type Layout struct {
	// Tablets is the number of tablets to create.
	Tablets int
	// Buckets is the size of the hash space, or 0 without hash partitioning.
	Buckets uint32
	// Splits are the lowest keys of the second and later range tablets.
	Splits []*planner.Literal
}

// creation is the definition of one table while it is bound. In an ALTER TABLE it has
// only the table.
type creation struct {
	*Binder
	table     *catalog.Table
	stmt      *pgquery.CreateStmt
	temporary bool
	options   tableOptions
	out       Layout
}

// Create gives t, which has only its name, the columns, constraints and options of a
// CREATE TABLE.
func (b *Binder) Create(t *catalog.Table, stmt *pgquery.CreateStmt, temporary bool) (Layout, error) {
	c := &creation{Binder: b, table: t, stmt: stmt, temporary: temporary}
	for _, step := range []func() error{c.columns, c.tableConstraints, c.checkKey, c.checkIndexes, c.foreignKeys, c.readOptions, c.partition} {
		if err := step(); err != nil {
			return Layout{}, err
		}
	}
	return c.out, nil
}

// CreateKeyless gives t, which has its columns and no key, the options of a CREATE TABLE AS.
// Such a table is created with one tablet. It gains the wanted number, which may be 0, later.
func (b *Binder) CreateKeyless(t *catalog.Table, options []*pgquery.Node) (_ Layout, wanted int, err error) {
	c := &creation{Binder: b, table: t, stmt: &pgquery.CreateStmt{Options: options}}
	if err := c.readOptions(); err != nil {
		return Layout{}, 0, err
	}
	wanted, c.options.tablets = c.options.tablets, 0
	err = c.partition()
	return c.out, wanted, err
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
	if err := c.OnlyFields(def, "colname", "type_name", "is_local", "constraints", "coll_clause", "compression", "storage_name"); err != nil {
		return err
	}
	if hasColumn(c, def.Colname, "") && !isCaseVariant(c, def) {
		return c.ErrorAt(sqlstate.DuplicateColumn, def.Location, "column %q is defined twice", def.Colname)
	}
	if def.TypeName == nil {
		return c.ErrorAt(sqlstate.SyntaxError, def.Location, "column %q has no type", def.Colname)
	}
	if column, ok := serialColumn(def); ok {
		if err := sqltype.CheckCollation(c.Reporter, def.CollClause.GetCollname(), column.Type, def.CollClause.GetLocation()); err != nil {
			return err
		}
		return c.appendColumn(column, def)
	}
	column := catalog.Column{Name: def.Colname, Nullable: true}
	declare := func() error { return declareType(c.Binder, &column, def) }
	if slices.Equal(syntax.Strings(def.TypeName.Names), []string{dialect.InferredType}) && c.Statement().Added(def.TypeName.Location) {
		declare = func() error { return c.inferType(&column, def) }
	}
	if err := declare(); err != nil {
		return err
	}
	return c.appendColumn(column, def)
}

// appendColumn adds a column that has its type, with the other clauses of its definition.
func (c *creation) appendColumn(column catalog.Column, def *pgquery.ColumnDef) error {
	if err := c.checkToast(def, column.Type); err != nil {
		return err
	}
	c.table.Columns = append(c.table.Columns, column)
	return c.columnConstraints(def, len(c.table.Columns)-1)
}

// inferType gives a generated column the type of its expression, which may read only the columns before it.
func (c *creation) inferType(column *catalog.Column, def *pgquery.ColumnDef) error {
	e, err := c.scalar.Expr(def.Constraints[0].GetConstraint().RawExpr, querybind.RowContext(c.table, "a generated column"))
	if missing, ok := err.(*sqlstate.Error); ok && missing.Code == sqlstate.UndefinedColumn {
		return missing.WithHint("Declare the type of column %q, or move it after the columns that it reads.", column.Name)
	}
	if err != nil {
		return err
	}
	column.Type = e.Type()
	if typecheck.IsUntyped(e) {
		column.Type = catalog.Text
	}
	return nil
}
