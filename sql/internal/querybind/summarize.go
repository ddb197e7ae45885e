package querybind

import (
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/sqltype"
)

// summaryColumns are the result columns of SUMMARIZE.
var summaryColumns = strings.Fields("column_name column_type min max approx_unique avg std q25 q50 q75 count null_percentage")

// summarize binds the query that stands for SUMMARIZE, whose FROM is bound. One aggregation computes a
// list for each result column, with an element for each column of the source.
func (s *Selection) summarize() (*Output, error) {
	s.Binder.Resolver.dependOn(s.From.Scope, s.From.Scope.Columns...)
	numbered, lists := &Scope{}, make([][]string, len(summaryColumns))
	typeName, duckDB := catalog.TypeName, s.Binder.Follows(semantics.DuckDBListings)
	if duckDB {
		typeName = duckbind.TypeName
	}
	for i, c := range s.From.Scope.Columns {
		name := fmt.Sprint("c", i)
		for k, e := range summaryOf(c, name, typeName(listedType(s.Binder, c.Type))) {
			lists[k] = append(lists[k], e)
		}
		c.Name = name
		numbered.Columns = append(numbered.Columns, c)
	}
	entries := make([]string, len(lists))
	for k, list := range lists {
		entries[k] = fmt.Sprintf("pg_catalog.unnest(ARRAY[%s]) AS %s", strings.Join(list, ", "), summaryColumns[k])
	}
	stmt, err := parseQuery("SELECT " + strings.Join(entries, ", ") + " FROM source")
	if err != nil {
		return nil, err
	}
	defer s.Binder.enterStored(stmt, &ViewScope{}, s.Binder.Types.Decimals.Rules())()
	s.Binder.Semantics = s.Binder.Semantics.With(semantics.DuckDBDialect, duckDB) // for the text of floats
	s.Stmt, s.From = stmt.Tree.GetSelectStmt(), &Source{s.From.Node, numbered, s.From.Width}
	s.Context.Scope = numbered
	return s.bind(nil)
}

// listedType returns the type in which the client receives the values of a column.
func listedType(b *Binder, dt arrow.DataType) arrow.DataType {
	if b.Semantics.Has(semantics.PostgresResults) {
		return dt
	}
	return coltype.FixedType(dt)
}

// summaryOf returns the SQL of the summaryColumns for a column that goes by a name.
func summaryOf(c ScopeColumn, name, typeName string) []string {
	value, number := name, sqltype.IsNumber(c.Type)
	if !catalog.KeyableType(c.Type) || coltype.IsJSON(c.Type) {
		value += "::text"
	}
	instant := c.Type.ID() == arrow.DATE32 || c.Type.ID() == arrow.TIMESTAMP
	text := func(applies bool, format string) string {
		if !applies {
			return "NULL::text"
		}
		return fmt.Sprintf(format, value) + "::text"
	}
	quantile := func(fraction string) string {
		return text(number || instant || c.Type.ID() == arrow.TIME64, "approx_quantile(%s, "+fraction+")")
	}
	mean := text(number, "avg(%s::float8)")
	if instant {
		mean = text(true, "avg(%s)")
	}
	return []string{
		sqllex.QuoteString(c.Name), sqllex.QuoteString(typeName), text(true, "min(%s)"), text(true, "max(%s)"),
		"approx_count_distinct(" + value + ")", mean, text(number, "stddev_samp(%s::float8)"), quantile("0.25"), quantile("0.5"), quantile("0.75"),
		"count(*)", "(100 - 100 * count(" + name + ")::float8 / nullif(count(*), 0))::decimal(9, 2)",
	}
}

// describe binds DESCRIBE as a subquery, whose FROM is bound. It has the result of DESCRIBE for a query.
func (s *Selection) describe() *Output {
	s.Binder.Resolver.dependOn(s.From.Scope, s.From.Scope.Columns...)
	if s.Binder.Follows(semantics.DuckDBListings) {
		var columns []duckbind.Column
		for _, c := range s.From.Scope.Columns {
			columns = append(columns, duckbind.Column{Name: c.Name, Type: c.Type, ArrowType: c.traits.ArrowType})
		}
		values := duckbind.Describe(columns)
		return &Output{Node: values, Fields: values.Fields.Fields()}
	}
	fields := []arrow.Field{{Name: "column_name", Type: catalog.Text}, {Name: "type", Type: catalog.Text}, {Name: "nullable", Type: catalog.Boolean}}
	values := &planner.Values{Fields: arrow.NewSchema(fields, nil)}
	for _, c := range s.From.Scope.Columns {
		values.Rows = append(values.Rows, []planner.Expr{
			&planner.Literal{Value: c.Name, DataType: catalog.Text},
			&planner.Literal{Value: catalog.TypeName(listedType(s.Binder, c.Type)), DataType: catalog.Text}, planner.BoolLiteral(c.Null),
		})
	}
	return &Output{Node: values, Fields: fields}
}
