package querybind

import (
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// values binds a VALUES list with its ORDER BY and LIMIT; the columns are named
// column1, column2, ..., or col0, col1, ... in DuckDB's dialect.
func (b *Binder) values(stmt *pgquery.SelectStmt, wanted []arrow.DataType) (*Output, error) {
	c := &ExprContext{Scope: &Scope{}, Clause: "VALUES", Subqueries: true}
	node, traits, err := planner.Node(nil), []typecheck.Traits(nil), ir.ErrNotPackable
	if b.Scalar.IsLongList(stmt.ValuesLists) && !slices.ContainsFunc(wanted, func(dt arrow.DataType) bool { return dt != nil }) {
		node, traits, err = b.packedValues(stmt.ValuesLists, c)
	}
	if errors.Is(err, ir.ErrNotPackable) {
		node, traits, err = b.listedValues(stmt.ValuesLists, c, wanted)
	}
	if err != nil {
		return nil, err
	}
	out, err := b.orderedRows(stmt, node, traits)
	if err == nil {
		out.traits = traits
	}
	return out, err
}

// listedValues binds the rows of VALUES to one expression for each value.
func (b *Binder) listedValues(lists []*pgquery.Node, c *ExprContext, wanted []arrow.DataType) (planner.Node, []typecheck.Traits, error) {
	rows, err := b.valuesRows(lists, c)
	if err != nil {
		return nil, nil, err
	}
	width := len(rows[0])
	fields, traits := make([]arrow.Field, width), make([]typecheck.Traits, width)
	for i := range width {
		column := make([]planner.Expr, len(rows))
		for r := range rows {
			column[r] = rows[r][i]
		}
		traits[i] = b.Types.Traits.OneOf(column...)
		column, dt, err := b.valuesColumn(column, i, wanted)
		if err != nil {
			return nil, nil, err
		}
		fields[i] = arrow.Field{Name: b.valuesColumnName(i), Type: dt}
		for r := range rows {
			rows[r][i] = column[r]
			fields[i].Nullable = fields[i].Nullable || column[r].Nullable()
		}
	}
	node, err := b.Decorrelator.Values(&planner.Values{Fields: arrow.NewSchema(fields, nil), Rows: rows})
	return node, traits, err
}

func (b *Binder) valuesColumnName(i int) string {
	if b.Follows(semantics.DuckDBColumns) {
		return fmt.Sprintf("col%d", i)
	}
	return fmt.Sprintf("column%d", i+1)
}

// valuesColumn brings one column of the rows to one type.
func (b *Binder) valuesColumn(column []planner.Expr, i int, wanted []arrow.DataType) ([]planner.Expr, arrow.DataType, error) {
	if i < len(wanted) && wanted[i] != nil && allUntyped(column) {
		for r, e := range column {
			converted, err := b.Types.Infer(e, wanted[i])
			if err != nil {
				return nil, nil, err
			}
			column[r] = converted
		}
	}
	return b.Types.Unify("VALUES", column)
}

func allUntyped(exprs []planner.Expr) bool {
	for _, e := range exprs {
		if !typecheck.IsUntyped(e) {
			return false
		}
	}
	return true
}

func (b *Binder) valuesRows(lists []*pgquery.Node, c *ExprContext) ([][]planner.Expr, error) {
	lists, err := b.Statement().Expand(b.Ctx, lists)
	if err != nil {
		return nil, err
	}
	rows := make([][]planner.Expr, len(lists))
	for i, l := range lists {
		items := b.Scalar.WithVariableFields(l.GetList().GetItems())
		if i > 0 && len(items) != len(rows[0]) {
			return nil, b.UnevenRows(items)
		}
		row, err := b.Scalar.exprs(items, c)
		if err != nil {
			return nil, err
		}
		rows[i] = row
	}
	return rows, nil
}

// UnevenRows returns the error for a VALUES row whose length differs from the others.
func (b *Binder) UnevenRows(items []*pgquery.Node) error {
	location := int32(-1)
	if len(items) > 0 {
		location = syntax.Location(items[0])
	}
	return b.ErrorAt(sqlstate.SyntaxError, location, "VALUES lists must all be the same length")
}

// orderedRows sorts and limits the rows of VALUES or of a set operation. ORDER BY sees their columns as it sees the
// output of a SELECT.
func (b *Binder) orderedRows(stmt *pgquery.SelectStmt, node planner.Node, traits []typecheck.Traits) (*Output, error) {
	schema := node.Schema()
	if len(stmt.SortClause) == 0 {
		limited, err := b.Limits.limit(stmt, &Scope{}, node)
		return &Output{Node: limited, Fields: append([]arrow.Field(nil), schema.Fields()...)}, err
	}
	rel := &Relation{Alias: "*VALUES*", Location: -1}
	for i, f := range schema.Fields() {
		rel.Columns = append(rel.Columns, ScopeColumn{Name: f.Name, Index: i, Type: f.Type, Null: f.Nullable, traits: typecheck.Traits{Order: traits[i].Ordering(f.Type)}})
	}
	names := &Scope{[]*Relation{rel}, rel.Columns}
	s := &Selection{
		Binder: b, Stmt: stmt, Node: node, traits: traits,
		From:    &Source{node, names, len(rel.Columns)},
		Context: &ExprContext{Scope: names, Clause: "ORDER BY"},
	}
	for _, c := range rel.Columns {
		s.Targets = append(s.Targets, Target{b.Scalar.Columns.Column(c, -1), c.Name})
	}
	s.visible = len(s.Targets)
	if err := s.orderBy(); err != nil {
		return nil, err
	}
	if err := sortByCategories(s); err != nil {
		return nil, err
	}
	if len(s.Targets) > s.visible {
		p := &planner.Project{Input: node}
		for _, t := range s.Targets {
			p.Exprs = append(p.Exprs, t.Expr)
			p.Names = append(p.Names, t.Name)
		}
		s.Node = p
	}
	return s.finish(s.visible)
}
