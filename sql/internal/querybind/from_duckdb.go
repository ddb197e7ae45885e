package querybind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/dialect"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

const (
	tableInfo    = "pragma_table_info"
	queryTable   = "query_table"
	sqliteMaster = "sqlite_master"
)

// isDuckDBListing reports whether a name has the form of one of DuckDB's functions about the catalog.
func isDuckDBListing(name string) bool {
	return strings.HasPrefix(name, "duckdb_") || strings.HasPrefix(name, dialect.PragmaPrefix)
}

// duckDBCall returns the call of a FROM entry that is one of DuckDB's listings or query_table, or nil. A user's function of
// that name comes first.
func (b *Binder) duckDBCall(r *pgquery.RangeFunction) *pgquery.FuncCall {
	call := r.Functions[0].GetList().GetItems()[0].GetFuncCall()
	name := syntax.Strings(call.GetFuncname())
	if len(r.Functions) != 1 || len(name) != 1 || !isDuckDBListing(name[0]) && name[0] != queryTable {
		return nil
	}
	if found, err := b.Resolver.FindObjects(privilege.Function, name, call.Location); len(found) > 0 || err != nil {
		return nil
	}
	return call
}

// duckDBFunction binds a result of duckDBCall.
func (b *Binder) duckDBFunction(r *pgquery.RangeFunction, call *pgquery.FuncCall) (*Source, error) {
	name := lastName(call.Funcname)
	if err := cmp.Or(b.OnlyFields(r, "functions", "alias", "lateral"), b.OnlyFields(call, "funcname", "args")); err != nil {
		return nil, err
	}
	if name == tableInfo || name == queryTable {
		table, err := b.tableArgument(call)
		if err != nil {
			return nil, err
		}
		table.Alias = r.Alias
		if name == queryTable {
			return b.rangeVar(table)
		}
		return b.tableInfo(table)
	}
	from, err := b.duckDBListing(name, r.Alias, call.Location)
	switch {
	case err != nil:
		return nil, err
	case from == nil && strings.HasPrefix(name, dialect.PragmaPrefix):
		return nil, b.Unsupported(call.Location, "PRAGMA %s", strings.TrimPrefix(name, dialect.PragmaPrefix)).
			WithHint("There are table_info, show_tables, show_tables_expanded, show_databases, database_list, database_size, platform and version. " +
				"PRAGMA setting = value means SET.")
	case from == nil:
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, call.Location, "function %s() does not exist", name).
			WithHint("There are duckdb_tables, _views, _columns, _constraints, _indexes, _sequences, " +
				"_schemas, _databases, _functions, _settings and _extensions.")
	case len(call.Args) > 0:
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, call.Location, "function %s takes no arguments", name)
	}
	return from, nil
}

// duckDBListing binds a listing, which is a system table of schema skein. It returns nil if there is none of that name.
func (b *Binder) duckDBListing(name string, alias *pgquery.Alias, location int32) (*Source, error) {
	listing := name
	if (name == sqliteMaster || name == "sqlite_schema") && b.FollowsDuckDB() {
		if err := syntax.AdmitForm(b.Reporter, location, "the table "+name); err != nil {
			return nil, err
		}
		listing = sqliteMaster
	} else if !isDuckDBListing(name) || b.BindsWithout(compat.NewerForms) {
		return nil, nil
	}
	t, err := b.Env.Catalog.Table(b.Ctx, "skein", listing)
	if t == nil || err != nil {
		if sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
			err = nil
		}
		return nil, err
	}
	if err := b.Resolver.checkDefinerRead(t, location); err != nil {
		return nil, err
	}
	from, err := b.relationSource(t, &pgquery.RangeVar{Relname: name, Alias: alias, Location: location}, nil)
	if err == nil {
		from.Scope.Relations[0].table = nil // A view does not record the listing as a source.
	}
	return from, err
}

// tableArgument returns the table that the only argument of a call names. A stored query could not depend on that table.
func (b *Binder) tableArgument(call *pgquery.FuncCall) (*pgquery.RangeVar, error) {
	name := lastName(call.Funcname)
	if view := b.Resolver.view; view != nil && !view.late {
		return nil, b.Unsupported(call.Location, "%s in a %s", name, view.kind()).WithHint("Use it in a query or a macro.")
	}
	usage := b.ErrorAt(sqlstate.InvalidParameter, call.Location, "%s takes the name of one table", name).WithHint("Write %s('orders').", name)
	if len(call.Args) != 1 {
		return nil, usage
	}
	var parts []string
	e, err := b.Scalar.ConstantExpr(call.Args[0], catalog.Text, "the argument of "+name)
	if ref := call.Args[0].GetColumnRef(); err != nil && ref != nil && !syntax.EndsInStar(call.Args[0]) {
		parts = syntax.Strings(ref.Fields)
	} else if err != nil {
		return nil, err
	} else if value, err := ir.EvaluateUntil(b.Ctx, e); err == nil { // The usage also explains a parameter, which has no value yet.
		text, _ := value.Value.(string)
		parts = sqllex.SplitName(text)
	}
	if len(parts) == 0 || len(parts) > 2 {
		return nil, usage
	}
	parts = append([]string{""}, parts...)
	return &pgquery.RangeVar{Schemaname: parts[len(parts)-2], Relname: parts[len(parts)-1], Inh: true, Relpersistence: "p", Location: call.Location}, nil
}

var tableInfoFields = []arrow.Field{
	{Name: "cid", Type: catalog.Integer}, {Name: "name", Type: catalog.Text}, {Name: "type", Type: catalog.Text},
	{Name: "notnull", Type: catalog.Boolean}, {Name: "dflt_value", Type: catalog.Text, Nullable: true}, {Name: "pk", Type: catalog.Boolean},
}

// tableInfo lists the columns of a table. The role needs SELECT on at least one.
func (b *Binder) tableInfo(r *pgquery.RangeVar) (*Source, error) {
	t, err := b.Resolver.Table(r)
	if err == nil {
		err = b.Resolver.RequireColumns(t, privilege.Select, r.Location)
	}
	if err != nil {
		return nil, err
	}
	columns := t.Columns
	if query := UnresolvedQuery(t); query != "" {
		from, err := b.unresolvedView(t, query, &pgquery.RangeVar{Location: r.Location})
		if err != nil {
			return nil, err
		}
		columns = nil
		for _, c := range from.Scope.Columns {
			columns = append(columns, catalog.Column{Name: c.Name, Type: c.Type})
		}
	}
	values := &planner.Values{Fields: arrow.NewSchema(tableInfoFields, nil)}
	for i, c := range columns {
		row := []any{int64(i), c.Name, duckbind.TypeName(c.Type), !c.Nullable && t.View == nil, nil, slices.Contains(t.PrimaryKey, i)}
		if text, _ := semantics.Cut(c.Default); text != "" {
			row[4] = text
		}
		literals := make([]planner.Expr, len(row))
		for k, value := range row {
			literals[k] = &planner.Literal{Value: value, DataType: tableInfoFields[k].Type}
		}
		values.Rows = append(values.Rows, literals)
	}
	return b.Resolver.subquery(&Output{Node: values, Fields: tableInfoFields}, &Relation{Alias: tableInfo, Location: r.Location}, r.Alias)
}
