package querybind

import (
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

const changesClause = "changes()"

// changesCall returns the call of a FROM entry changes(...), or nil. A user's function of that name
// comes first, so skein.changes names the built-in one too.
func (b *HistoryBinder) changesCall(r *pgquery.RangeFunction) *pgquery.FuncCall {
	call := r.Functions[0].GetList().GetItems()[0].GetFuncCall()
	name := syntax.Strings(call.GetFuncname())
	if slices.Equal(name, []string{"changes"}) {
		if own, _ := b.scalar.names.FindObjects(privilege.Function, name, call.Location); len(own) == 0 {
			return call
		}
	} else if slices.Equal(name, []string{"skein", "changes"}) {
		return call
	}
	return nil
}

// changes binds changes('table', from [, to]).
func (b *HistoryBinder) changes(r *pgquery.RangeFunction, call *pgquery.FuncCall) (*Source, error) {
	history := b.names.Env.History.Changes
	switch {
	case history == nil:
		return nil, b.Unsupported(call.Location, changesClause+" without a cluster")
	case b.scalar.names.view != nil:
		return nil, b.Unsupported(call.Location, changesClause+" in a %s", b.scalar.names.view.kind()).WithHint("History is kept only for a limited time. Store the rows with CREATE TABLE AS.")
	case r.Ordinality || r.IsRowsfrom || len(r.Coldeflist) > 0:
		return nil, b.Unsupported(call.Location, changesClause+" with WITH ORDINALITY, ROWS FROM or a column definition list")
	}
	if err := b.OnlyFields(call, "funcname", "args", "funcformat"); err != nil {
		return nil, err
	}
	var name []string
	if n := len(call.Args); n == 2 || n == 3 {
		name = sqllex.SplitName(call.Args[0].GetAConst().GetSval().GetSval())
	}
	if len(name) != 1 && len(name) != 2 {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, call.Location, "%s takes a table's name as a string constant, and one or two times", changesClause).
			WithHint("Write changes('orders', '-10m') or changes('sales.orders', $1, $2).")
	}
	times := [2]time.Time{1: time.UnixMicro(b.clock(history).Now.Value.(int64))}
	for i, arg := range call.Args[1:] {
		var err error
		times[i], err = b.systemTime(history, arg, changesClause)
		if err != nil {
			return nil, b.WithLocation(err, syntax.Location(arg))
		}
	}
	t, err := history.Changes(b.names.Ctx, strings.Join(name[:len(name)-1], ""), name[len(name)-1], times[0], times[1])
	if err != nil {
		return nil, b.WithLocation(err, call.Location)
	}
	withheld, err := b.names.Withheld(t, call.Location)
	if err != nil {
		return nil, err
	}
	_, stored := TableRelation(t, call.Location)
	stored = slices.DeleteFunc(stored, func(at int) bool { return slices.Contains(withheld, at) })
	scan := &planner.Scan{Table: t, Alias: t.Name, Projection: append([]int{planner.ChangeColumn, planner.CommitTimeColumn}, stored...)}
	fields := scan.Schema().Fields()
	for i, at := range stored {
		fields[i+2].Type = typecheck.ValueType(&t.Columns[at])
	}
	for i := 2; i < len(fields); i++ { // The first two keep their names, so that a reader can rely on them.
		if name := fields[i].Name; name == fields[0].Name || name == fields[1].Name {
			for slices.ContainsFunc(fields, func(f arrow.Field) bool { return f.Name == name }) {
				name += "_"
			}
			fields[i].Name = name
		}
	}
	rel := &Relation{Alias: "changes", Location: call.Location}
	from, err := b.names.subquery(&Output{Node: scan, Fields: fields}, rel, r.Alias)
	for i, at := range stored {
		rel.Columns[2+i].guard = tableColumn(t, at).guard // The scope shares the slice.
	}
	return from, err
}
