package bind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/typecheck"
)

// CopyIn appends the rows that a PostgreSQL client sends to Table.
type CopyIn struct {
	Table *catalog.Table
	// Columns are the ordinals of the columns in the data.
	Columns []int
	Format  CopyFormat
	// Input has a field for each of Columns. With Format.Default, a Boolean follows for each, which is
	// true where the data asks for the default.
	Input *arrow.Schema
	// Row computes the columns of Table from Input.
	Row []planner.Expr
	// Where, unless nil, selects among the rows of the table.
	Where planner.Expr
	// Check is for the selected rows.
	Check *RowCheck
}

func (c *CopyIn) substitute(s *substitution) (_ Statement, err error) {
	out := *c
	out.Row, err = s.exprs(c.Row)
	if err == nil && c.Where != nil {
		out.Where, err = s.expr(c.Where)
	}
	if err == nil {
		err = s.rowChecks(&out.Check)
	}
	return &out, err
}

func (b *binder) copyIn(stmt *pgquery.CopyStmt, options []copyOption) (Statement, error) {
	into, err := b.copyTarget(stmt)
	if err != nil {
		return nil, err
	}
	c := &CopyIn{Table: into.table, Columns: into.columns}
	var names []string
	var fields []arrow.Field
	for _, at := range c.Columns {
		column := &c.Table.Columns[at]
		field := arrow.Field{Name: column.Name, Type: column.Type, Nullable: true}
		if b.Semantics.Has(semantics.ExactTimePrecision) {
			field.Type = typecheck.UnroundedType(column.Type)
		}
		names, fields = append(names, column.Name), append(fields, field)
	}
	c.Format, err = b.copyFormat(options, true, names)
	if err != nil {
		return nil, err
	}
	if c.Format.Default != nil {
		for _, name := range names {
			fields = append(fields, arrow.Field{Name: name, Type: catalog.Boolean})
		}
	}
	c.Input = arrow.NewSchema(fields, nil)
	values := make([]planner.Expr, len(names))
	for i, at := range c.Columns {
		values[i] = planner.ColumnOf(c.Input, i)
		if !arrow.TypeEqual(fields[i].Type, c.Table.Columns[at].Type) {
			values[i], err = b.Types.Assign(values[i], &c.Table.Columns[at])
			if err != nil {
				return nil, err
			}
		}
		if c.Format.Default == nil {
			continue
		}
		fallback, err := into.defaultOf(at)
		if err != nil {
			return nil, err
		}
		asked := planner.When{Cond: planner.ColumnOf(c.Input, len(names)+i), Then: fallback}
		values[i] = &planner.Case{Whens: []planner.When{asked}, Else: values[i], DataType: values[i].Type()}
	}
	c.Row, err = into.row(values)
	if err == nil && stmt.WhereClause != nil {
		c.Where, err = into.condition(stmt.WhereClause, nil)
	}
	if err == nil {
		c.Check, err = copiedRows(b, c.Table, into.location)
	}
	return c, err
}

func (b *binder) copyOut(stmt *pgquery.CopyStmt, options []copyOption) (Statement, error) {
	query, err := b.copyQuery(stmt)
	if err != nil {
		return nil, err
	}
	rows, err := b.query(query)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, f := range rows.Schema.Fields() {
		names = append(names, f.Name)
	}
	format, err := b.copyFormat(options, false, names)
	rows.Copy = &format
	return rows, err
}
