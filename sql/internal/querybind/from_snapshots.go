package querybind

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// snapshotsCall returns the call of a FROM entry that lists a lake table's history, or nil. A user's function of the
// same name takes precedence.
func (b *FileBinder) snapshotsCall(r *pgquery.RangeFunction) *pgquery.FuncCall {
	call := r.Functions[0].GetList().GetItems()[0].GetFuncCall()
	switch name := syntax.Strings(call.GetFuncname()); strings.Join(name, ".") {
	case "iceberg_snapshots", "iceberg_history", "iceberg_refs", "delta_snapshots", "delta_history":
		if own, _ := b.names.FindObjects(privilege.Function, name, call.Location); len(own) == 0 {
			return call
		}
	}
	return nil
}

// snapshots binds a snapshotsCall to constant rows.
func (b *FileBinder) snapshots(r *pgquery.RangeFunction, call *pgquery.FuncCall) (*Source, error) {
	name := syntax.Strings(call.Funcname)[0]
	usage := b.ErrorAt(sqlstate.UndefinedFunction, call.Location, "%s takes the path of one table", name).WithHint("For example, %s('/data/a').", name)
	cluster := b.names.Env.Files.Lakes
	switch {
	case cluster == nil:
		return nil, b.Unsupported(call.Location, "reading files without a gateway")
	case r.Ordinality || r.IsRowsfrom || len(r.Coldeflist) > 0:
		return nil, b.Unsupported(call.Location, "%s with ROWS FROM, WITH ORDINALITY or column definitions", name)
	case len(call.Args) != 1:
		return nil, usage
	}
	if err := b.OnlyFields(call, "funcname", "args"); err != nil {
		return nil, err
	}
	paths, err := b.fileArgument(call.Args[0], name, true)
	if err != nil {
		return nil, err
	} else if len(paths.Values) != 1 {
		return nil, usage
	}
	if err := b.names.Require(nil, privilege.Select, call.Location); err != nil {
		return nil, err
	}
	if err := b.readsPresent(name, call.Location); err != nil {
		return nil, err
	}
	format, list, _ := strings.Cut(name, "_")
	path := paths.Values[0]
	if parts := sqllex.SplitName(path); format == "iceberg" && len(parts) == 3 && !strings.Contains(path, "/") {
		path = catalogPath(parts[0], parts[1], parts[2])
	}
	columns, rows, err := cluster.Lakes().LakeHistory(b.names.Ctx, format, path, list)
	if err != nil {
		return nil, b.WithLocation(err, call.Location)
	}
	node := historyRows(columns, rows)
	return b.names.subquery(&Output{Node: node, Fields: node.Schema().Fields()}, &Relation{Alias: name, Location: call.Location}, r.Alias)
}

// historyRows plans a result of LakeHistory.
func historyRows(columns []catalog.Column, rows [][]any) planner.Node {
	fields := make([]arrow.Field, len(columns))
	for i, c := range columns {
		fields[i] = (arrow.Field{Name: c.Name, Type: c.Type, Nullable: true})
		if c.Type == catalog.JSON {
			fields[i].Type = catalog.Text
		}
	}
	values := &planner.Values{Fields: arrow.NewSchema(fields, nil), Rows: make([][]planner.Expr, len(rows))}
	for r, row := range rows {
		for i, value := range row {
			values.Rows[r] = append(values.Rows[r], &planner.Literal{Value: value, DataType: fields[i].Type})
		}
	}
	out := ir.Identity(values)
	for i, c := range columns {
		out.Exprs[i] = typecheck.CastIfNeeded(out.Exprs[i], c.Type)
	}
	return out
}
