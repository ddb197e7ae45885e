package querybind

import (
	"cmp"
	"strings"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/parse"
)

const (
	// DatabaseName is the one database, or catalog in the standard's words.
	DatabaseName = parse.Database
	// userName is who everybody is where nobody has to say who they are.
	userName = "anonymous"
	// versionText begins as PostgreSQL's does, whose clients read it.
	versionText = "PostgreSQL 17.0 (Skein)"
)

// infoFunc is a function about the server and what is in it. Arguments are bound,
// and so checked, before it is asked.
type infoFunc struct {
	least, most int // arguments
	result      func(b *ExprBinder, args []planner.Expr, location int32) (planner.Expr, error)
}

// infoFuncs are the functions by which clients of PostgreSQL read its catalog.
func infoFuncs(name string) (infoFunc, bool) {
	switch name {
	case "version":
		return infoFunc{0, 0, constantly(versionText)}, true
	case "current_database":
		return infoFunc{0, 0, constantly(DatabaseName)}, true
	case "current_schema":
		return infoFunc{0, 0, func(b *ExprBinder, _ []planner.Expr, location int32) (planner.Expr, error) {
			return b.At(&planner.Literal{Value: CurrentSchema(b.session), DataType: catalog.Text}, location), nil
		}}, true
	case "current_setting":
		return infoFunc{1, 2, (*ExprBinder).currentSetting}, true
	case "pg_encoding_to_char":
		return infoFunc{1, 1, constantly("UTF8")}, true
	case "pg_get_expr":
		return infoFunc{2, 3, func(b *ExprBinder, args []planner.Expr, _ int32) (planner.Expr, error) {
			return b.types.Convert(args[0], catalog.Text)
		}}, true
	case "pg_type_is_visible", "pg_function_is_visible":
		return infoFunc{1, 1, constantly(true)}, true
	case "format_type":
		return infoFunc{2, 2, (*ExprBinder).formatType}, true
	}
	return infoFunc{}, false
}

// constantly answers the same text or truth value for all arguments, NULL of
// type text for nil.
func constantly(value any) func(*ExprBinder, []planner.Expr, int32) (planner.Expr, error) {
	dt := catalog.Text
	if _, ok := value.(bool); ok {
		dt = catalog.Boolean
	}
	return func(b *ExprBinder, _ []planner.Expr, location int32) (planner.Expr, error) {
		return b.At(&planner.Literal{Value: value, DataType: dt}, location), nil
	}
}

// infoCall binds a call of one of infoFuncs.
func (b *ExprBinder) infoCall(name string, fn infoFunc, args []planner.Expr, location int32) (planner.Expr, error) {
	if len(args) < fn.least || len(args) > fn.most {
		return b.types.Call(name, args, location) // which says that there is no such function
	}
	return fn.result(b, args, location)
}

// formatType is the name of a type, with the parameters of a VARCHAR, a DECIMAL
// or a timestamp: a CASE over the identifiers that pg_type has.
func (b *ExprBinder) formatType(args []planner.Expr, location int32) (planner.Expr, error) {
	oid, err := b.types.Convert(args[0], catalog.BigInt)
	if err != nil {
		return nil, err
	}
	mod, err := b.types.Convert(args[1], catalog.BigInt)
	if err != nil {
		return nil, err
	}
	number := func(n int64) planner.Expr { return &planner.Literal{Value: n, DataType: catalog.BigInt} }
	text := func(s string) planner.Expr { return &planner.Literal{Value: s, DataType: catalog.Text} }
	var failed error
	call := func(name string, args ...planner.Expr) planner.Expr {
		e, err := b.types.Call(name, args, location)
		if err != nil && failed == nil {
			failed = err
		}
		return e
	}
	print := func(e planner.Expr) planner.Expr { return &planner.Cast{Arg: e, DataType: catalog.Text} }
	out := &planner.Case{DataType: catalog.Text, Else: text("???")}
	for _, t := range catalog.PostgresTypes {
		var parameters, given planner.Expr
		base, rest := t.Name, ""
		switch t.Name {
		case "character varying":
			parameters, given = print(call("-", mod, number(4))), call(">=", mod, number(4))
		case "numeric":
			precision := print(call("/", call("-", mod, number(4)), number(1<<16)))
			scale := print(call("%", call("-", mod, number(4)), number(1<<16)))
			parameters, given = call("||", call("||", precision, text(",")), scale), call(">=", mod, number(4))
		case "timestamp without time zone", "timestamp with time zone":
			// A column without a declared precision has the modifier 6.
			base, rest = "timestamp", strings.TrimPrefix(t.Name, "timestamp")
			parameters, given = print(mod), &planner.Case{
				Whens:    []planner.When{{Cond: call("<>", mod, number(6)), Then: call(">=", mod, number(0))}},
				Else:     &planner.Literal{Value: false, DataType: catalog.Boolean},
				DataType: catalog.Boolean,
			}
		}
		add := func(id int64, suffix string) {
			name := text(t.Name + suffix)
			if parameters != nil && failed == nil {
				whole := call("||", call("||", text(base+"("), parameters), text(")"+rest+suffix))
				name = &planner.Case{Whens: []planner.When{{Cond: given, Then: whole}}, Else: name, DataType: catalog.Text}
			}
			out.Whens = append(out.Whens, planner.When{Cond: call("=", oid, number(id)), Then: name})
		}
		add(t.OID, "")
		add(t.ArrayOID, "[]")
	}
	if failed != nil {
		return nil, failed
	}
	return b.At(out, location), nil
}

// Who binds CURRENT_USER and its like, and what else PostgreSQL writes without
// parentheses; false for others.
func (b *ExprBinder) Who(f *pgquery.SQLValueFunction) (planner.Expr, bool) {
	text := ""
	switch f.Op {
	case pgquery.SQLValueFunctionOp_SVFOP_SESSION_USER:
		text = cmp.Or(b.session.Login, b.session.User, userName)
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_USER, pgquery.SQLValueFunctionOp_SVFOP_USER, pgquery.SQLValueFunctionOp_SVFOP_CURRENT_ROLE:
		text = cmp.Or(b.session.User, userName)
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_CATALOG:
		text = DatabaseName
	default:
		return nil, false
	}
	return b.At(&planner.Literal{Value: text, DataType: catalog.Text}, f.Location), true
}

// ClockParam is the ordinal of the parameter that stands for the time at which
// a statement is executed.
const ClockParam = 0

// clockFuncs are the functions that return it.
var clockFuncs = map[string]bool{"now": true, "statement_timestamp": true, "transaction_timestamp": true}

// now is the time of the statement, the same wherever it is asked for.
func (b *ExprBinder) now(location int32) planner.Expr {
	b.Clock = true
	return b.At(&planner.Param{Ordinal: ClockParam, DataType: catalog.TimestampTZ}, location)
}

// sqlValue binds CURRENT_DATE and its like, in the session's time zone.
func (b *ExprBinder) sqlValue(f *pgquery.SQLValueFunction) (planner.Expr, error) {
	if e, ok := b.Who(f); ok {
		return e, nil
	}
	now := b.now(f.Location)
	if f.Typmod >= 0 {
		var err error
		if now, err = b.roundedNow(f.Typmod, f.Location); err != nil {
			return nil, err
		}
	}
	switch f.Op {
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP, pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP_N:
		return now, nil
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_SCHEMA:
		return b.At(&planner.Literal{Value: CurrentSchema(b.session), DataType: catalog.Text}, f.Location), nil
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_DATE:
		return b.types.Cast(now, catalog.Date, f.Location), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP, pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP_N:
		return b.types.Cast(now, catalog.Timestamp, f.Location), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME, pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME_N:
		return b.At(&planner.Cast{Arg: b.types.Cast(now, catalog.Timestamp, f.Location), DataType: catalog.Time}, f.Location), nil
	}
	return nil, b.Unsupported(f.Location, "CURRENT_TIME, whose type is timetz,").WithHint("Use LOCALTIME.")
}

// ClockValue is the current time as the value of the clock parameter.
func ClockValue() *planner.Literal {
	return &planner.Literal{Value: time.Now().UnixMicro(), DataType: catalog.TimestampTZ}
}
