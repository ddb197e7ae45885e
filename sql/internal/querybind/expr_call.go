package querybind

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/internal/exec/aggregate"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/extension"
	"skein/sql/internal/funcbind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// foreignFunctions are the PostgreSQL functions that need a feature which Skein lacks. "Not supported" helps the user
// more than "does not exist".
var foreignFunctions = []string{
	"setseed", "to_ascii",
	"to_regprocedure", "to_regoper", "to_regoperator", "to_regcollation", "to_regtypemod", "pg_column_size",
	"xmlexists",
}

// funcCall binds a call of an aggregate or of a function of the registry.
func (b *ExprBinder) funcCall(f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	if !b.postgresCatalog() || sequenceArgument(f).GetColumnRef() == nil { // A column may hold an oid.
		f = withoutRegclass(f)
	}
	name, err := b.functionName(f)
	if err != nil {
		return nil, err
	}
	if e, err := topValues(b, name, f, c); e != nil || err != nil {
		return e, err
	}
	if expanded := funcbind.Expand(name, f); expanded != nil {
		b.NoteNewForm()
		return b.Expr(expanded, c)
	}
	if n := duckDBSyntax(b, name, f); n != nil {
		return b.expr(n, c)
	}
	if e, err := (gatedCall{b, f, c}).bind(name); e != nil || err != nil {
		return e, err
	}
	f = funcbind.FullForm(name, funcbind.SpreadVariadic(name, f))
	if e, err := b.json(c).Call(name, f); e != nil || err != nil {
		return e, err
	}
	if err := b.names.checkDefinerCall(name, f.Location); err != nil {
		return nil, err
	}
	if b.names.view != nil && (!b.names.inFunction() || b.names.view.View != nil) && (name == "nextval" || name == "currval" || name == "setval") {
		// The name of the sequence is resolved at run time, so it could change its meaning.
		return nil, b.Unsupported(f.Location, "function %s in a view", name)
	}
	if f.Over != nil {
		fn, _ := aggregate.Resolve(name)
		return b.windows.windowCall(name, fn, f, c)
	}
	if f.AggWithinGroup && slices.Contains(hypotheticalFuncs, name) {
		return b.aggregates.hypothetical(name, f, c)
	}
	if windowFuncs[name] != "" {
		return nil, b.ErrorAt(sqlstate.WindowingError, f.Location, "window function %s needs an OVER clause", name)
	}
	if e, err := b.info(c).CatalogCall(name, f); e != nil || err != nil {
		return e, err
	}
	if ordinal, ok := clockFuncs[name]; ok && len(f.Args) == 0 {
		return b.clock(ordinal, f.Location), nil
	}
	if fn, ok := aggregate.Resolve(name); ok {
		return b.aggregates.aggregate(fn, f, c)
	}
	if slices.Contains(foreignFunctions, name) {
		return nil, b.Unsupported(f.Location, "function %s", name)
	}
	if f.AggStar {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s(*) does not exist", name)
	}
	if err := b.OnlyFields(f, "funcname", "args"); err != nil {
		return nil, err
	}
	if name == "struct_pack" {
		return b.functions(c).StructPack(f)
	}
	if (name == "struct_insert" || name == "struct_update") && len(f.Args) > 1 && b.FollowsDuckDB() {
		b.NoteNewForm()
		return b.functions(c).StructUpdate(f, name == "struct_update")
	}
	if name == columnDefaultFunc {
		return columnDefaultCall(b, f)
	}
	if name == "try_cast" {
		return b.functions(c).TryCast(f)
	}
	args, err := b.functions(c).Arguments(name, f)
	if err != nil {
		return nil, err
	}
	if e, err := b.info(c).ServerCall(name, args, f.Location); e != nil || err != nil {
		return e, cmp.Or(err, checkDefinerSetting(b, e, f.Location))
	}
	if extension.IsPrimitive(name) && b.names.inFunction() && b.names.view.call.Function.Extension != nil {
		return b.types.CallInternal(name, args, f.Location)
	}
	if len(args) > 0 && b.types.Orders.Of(args[0]) != "" && slices.Contains(sortingFunctions, name) {
		return b.types.Orders.Choose(args[:1], b.types.Orders.Of(args[0]), func(keys []planner.Expr) (planner.Expr, error) {
			return b.functions(c).Call(name, append(keys, args[1:]...), f.Location)
		})
	}
	if e, err := duckbind.At(b.Reporter, b.types, f.Location).Call(name, args); e != nil || err != nil {
		return e, err
	}
	e, err := b.functions(c).Call(name, args, f.Location)
	return e, extension.Explain(name, err)
}

// functionName is the plain name of a function; the grammar's own calls are
// qualified with pg_catalog.
func (b *ExprBinder) functionName(f *pgquery.FuncCall) (string, error) {
	parts := syntax.Strings(f.Funcname)
	if slices.Equal(parts, []string{"changes"}) || slices.Equal(parts, []string{"skein", "changes"}) {
		return "", b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "%s returns a table, and must be an entry of FROM", changesClause).
			WithHint("Write SELECT * FROM changes('orders', '-10m').")
	}
	if len(parts) == 2 && parts[0] == "pg_catalog" || slices.Equal(parts, []string{"information_schema", "_pg_expandarray"}) {
		parts = parts[1:]
	}
	if len(parts) != 1 {
		return "", extension.Explain(parts[len(parts)-1], b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s does not exist", strings.Join(parts, ".")))
	}
	if parts[0] == "position" {
		// POSITION(a IN b) arrives with its arguments in strpos order.
		return "strpos", nil
	}
	return parts[0], nil
}

// mergeSupport binds merge_action().
func (b *ExprBinder) mergeSupport(f *pgquery.MergeSupportFunc) (planner.Expr, error) {
	if b.MergeAction == nil {
		return nil, b.ErrorAt(sqlstate.SyntaxError, f.Location, "merge_action() is allowed only in the RETURNING list of a MERGE")
	}
	return b.MergeAction, nil
}

// chainedCall returns the built-in f(x, ...) for x.f(...), where x is a column and no schema of built-in functions.
// It returns nil for another call.
func (b *ExprBinder) chainedCall(f *pgquery.FuncCall, c *ExprContext) *pgquery.FuncCall {
	last := len(f.Funcname) - 1
	if _, err := b.functionName(f); err == nil || last == 0 || f.AggStar || c.stored {
		return nil
	}
	subject := pgquery.MakeColumnRefNode(f.Funcname[:last], f.Location)
	defer b.Columns.frame.mark()()
	if _, err := b.Expr(subject, c); err != nil {
		return nil
	}
	chained := proto.CloneOf(f)
	chained.Funcname = []*pgquery.Node{pgquery.MakeStrNode("pg_catalog"), f.Funcname[last]}
	chained.Args = append([]*pgquery.Node{subject}, f.Args...)
	return chained
}
