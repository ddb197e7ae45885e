package jsonbind

import (
	"math"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/jsonfn"
	"skein/planner"
)

// groupArguments has the number of arguments of DuckDB's JSON aggregates.
var groupArguments = map[string]int{"json_group_array": 1, "json_group_object": 2}

// groupAsDuckDB binds one of those aggregates.
func (b *Binder) groupAsDuckDB(name string, f *pgquery.FuncCall) (planner.Expr, error) {
	b.NoteNewForm()
	input, err := b.collect(f)
	if err != nil {
		return nil, err
	}
	if name == "json_group_array" {
		name = "to_json"
	}
	return b.types.CallInternal(jsonfn.DuckDBPrefix+name, []planner.Expr{input}, f.Location)
}

// arrayAsDuckDB binds DuckDB's json_array, which keeps NULLs.
func (b *Binder) arrayAsDuckDB(x *pgquery.JsonArrayConstructor) (planner.Expr, error) {
	nodes := make([]*pgquery.Node, len(x.Exprs))
	for i, n := range x.Exprs {
		nodes[i] = jsonValue(n.GetJsonValueExpr())
	}
	args, err := b.operands.Exprs(nodes)
	if err != nil {
		return nil, err
	}
	array, err := b.types.CallInternal(jsonfn.DuckDBPrefix+"json_array", args, x.Location)
	if err != nil || !slices.ContainsFunc(args, func(e planner.Expr) bool { return e.Type() == catalog.JSONB }) {
		return array, err
	}
	return b.types.Convert(array, catalog.JSONB)
}

// saysAbsent reports whether the constructor at a location ends in ABSENT ON NULL. The syntax tree cannot tell that from the default.
func (b *Binder) saysAbsent(location int32) bool {
	var last [3]string
	depth, lexer := 0, sqllex.New(b.Statement().Source(location, math.MaxInt32))
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		if t.Text == "(" {
			depth++
		} else if t.Text == ")" {
			if depth--; depth == 0 {
				break
			}
		}
		last = [3]string{last[1], last[2], strings.ToLower(t.Text)}
	}
	return last == [3]string{"absent", "on", "null"}
}
