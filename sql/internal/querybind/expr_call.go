package querybind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/aggregate"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// foreignFunctions are PostgreSQL functions that need what the language does
// not have; saying so helps more than "does not exist".
var foreignFunctions = []string{
	"setseed", "to_ascii", "hashtext", "to_regclass",
	"pg_relation_size", "pg_table_size", "pg_total_relation_size", "pg_database_size",
	"pg_sleep", "pg_sleep_for", "pg_sleep_until", "xmlexists",
}

// funcCall binds a call of an aggregate or of a function of the registry.
func (b *ExprBinder) funcCall(f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	f = withoutRegclass(f)
	name, err := b.functionName(f)
	if err != nil {
		return nil, err
	}
	f = spreadVariadic(name, f)
	if e, err := b.jsonCall(name, f, c); e != nil || err != nil {
		return e, err
	}
	if b.view != nil && (name == "nextval" || name == "currval" || name == "setval") {
		// The name of the sequence is resolved at run time, so it could change its meaning.
		return nil, b.Unsupported(f.Location, "function %s in a view", name)
	}
	if f.Over != nil {
		return b.windowCall(name, f, c)
	}
	if f.AggWithinGroup && slices.Contains(hypotheticalFuncs, name) {
		return b.hypothetical(name, f, c)
	}
	if windowFuncs[name] != "" {
		return nil, b.ErrorAt(sqlstate.WindowingError, f.Location, "window function %s needs an OVER clause", name)
	}
	if _, ok := privilegeFuncs[name]; ok {
		return b.privilegeCall(name, f, c)
	}
	if e, err := b.objectCall(name, f, c); e != nil || err != nil {
		return e, err
	}
	if clockFuncs[name] && len(f.Args) == 0 {
		return b.now(f.Location), nil
	}
	if fn, ok := aggregate.Resolve(name); ok {
		return b.aggregate(fn, f, c)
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
	if name == "try_cast" {
		return b.tryCast(f, c)
	}
	args, err := b.arguments(name, f, c)
	if err != nil {
		return nil, err
	}
	if e, err := b.loweredCall(name, args, f.Location); e != nil || err != nil {
		return e, err
	}
	if fn, ok := infoFuncs(name); ok {
		return b.infoCall(name, fn, args, f.Location)
	}
	if e, err := b.datetimeCall(name, args, f.Location); e != nil || err != nil {
		return e, err
	}
	if name == "concat" || name == "concat_ws" || name == "format" {
		if args, err = b.texts(args); err != nil {
			return nil, err
		}
	}
	e, err := b.types.Call(name, args, f.Location)
	if err == nil && (name == "round" || name == "trunc") && len(args) == 2 {
		return b.toPlaces(e, args), nil
	}
	return e, err
}

// functionName is the plain name of a function; the grammar's own calls are
// qualified with pg_catalog.
func (b *ExprBinder) functionName(f *pgquery.FuncCall) (string, error) {
	parts := syntax.Strings(f.Funcname)
	if len(parts) == 2 && parts[0] == "pg_catalog" {
		parts = parts[1:]
	}
	if len(parts) != 1 {
		return "", b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s does not exist", strings.Join(parts, "."))
	}
	if parts[0] == "position" {
		// POSITION(a IN b) arrives with its arguments in strpos order.
		return "strpos", nil
	}
	return parts[0], nil
}

// texts converts arguments that take any type to text.
func (b *ExprBinder) texts(args []planner.Expr) ([]planner.Expr, error) {
	for i, a := range args {
		var err error
		boolean := a.Type().ID() == arrow.BOOL
		if args[i], err = b.types.Convert(a, catalog.Text); err != nil {
			return nil, err
		}
		if boolean { // t and f, where a cast gives true and false
			one := &planner.Literal{Value: int64(1), DataType: catalog.Integer}
			if args[i], err = b.types.Call("left", []planner.Expr{args[i], one}, b.LocationOf(a)); err != nil {
				return nil, err
			}
		}
	}
	return args, nil
}

// toPlaces gives a decimal that was rounded to a constant number of places that
// many, as PostgreSQL prints it. The value fits: its digits are no more than before.
func (b *ExprBinder) toPlaces(e planner.Expr, args []planner.Expr) planner.Expr {
	places, ok := args[1].(*planner.Literal)
	if !ok {
		return e
	}
	n, ok := places.Value.(int64)
	dt, decimal := e.Type().(*arrow.Decimal128Type)
	if !ok || !decimal {
		return e
	}
	whole := int(dt.Precision - dt.Scale)
	scale := int(min(max(n, 0), int64(catalog.MaxDecimalPrecision-whole)))
	to := catalog.Decimal(max(whole+scale, 1), scale)
	if arrow.TypeEqual(to, e.Type()) {
		return e
	}
	cast := &planner.Cast{Arg: e, DataType: to}
	b.At(cast, b.LocationOf(e))
	if folded, err := b.build.Fold(cast); err == nil {
		return folded
	}
	return cast
}

// mergeSupport binds merge_action().
func (b *ExprBinder) mergeSupport(f *pgquery.MergeSupportFunc) (planner.Expr, error) {
	if b.MergeAction == nil {
		return nil, b.ErrorAt(sqlstate.SyntaxError, f.Location, "merge_action() is allowed only in the RETURNING list of a MERGE")
	}
	return b.MergeAction, nil
}
