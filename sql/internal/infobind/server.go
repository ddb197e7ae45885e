package infobind

import (
	"cmp"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
)

const (
	// userName is the current user in a cluster without authentication.
	userName = "anonymous"
)

// infoFunc is a function that reports on the server or its contents. Its arguments are bound, and thereby checked,
// before it is called.
type infoFunc struct {
	least, most int // arguments
	result      func(b *Binder, args []planner.Expr, location int32) (planner.Expr, error)
}

// infoFuncs are the functions by which clients of PostgreSQL read its catalog.
func infoFuncs(name string) (infoFunc, bool) {
	switch name {
	case "version":
		return infoFunc{0, 0, (*Binder).version}, true
	case "current_database":
		return infoFunc{0, 0, constantly(parse.Database)}, true
	case "current_schema":
		return infoFunc{0, 0, func(b *Binder, _ []planner.Expr, location int32) (planner.Expr, error) {
			return b.CurrentSchema(location), nil
		}}, true
	case "current_setting":
		return infoFunc{1, 2, (*Binder).currentSetting}, true
	case "set_config":
		return infoFunc{3, 3, (*Binder).setConfig}, true
	case "pg_sleep_for":
		return infoFunc{1, 1, (*Binder).sleepFor}, true
	case "pg_encoding_to_char":
		return infoFunc{1, 1, constantly("UTF8")}, true
	case "pg_get_expr":
		return infoFunc{2, 3, func(b *Binder, args []planner.Expr, _ int32) (planner.Expr, error) {
			return b.types.Convert(args[0], catalog.Text)
		}}, true
	case "pg_type_is_visible":
		return infoFunc{1, 1, (*Binder).typeIsVisible}, true
	case "pg_function_is_visible":
		return infoFunc{1, 1, (*Binder).functionIsVisible}, true
	case "pg_collation_is_visible", "pg_conversion_is_visible", "pg_opclass_is_visible", "pg_opfamily_is_visible", "pg_operator_is_visible",
		"pg_statistics_obj_is_visible", "pg_ts_config_is_visible", "pg_ts_dict_is_visible", "pg_ts_parser_is_visible", "pg_ts_template_is_visible":
		return infoFunc{1, 1, constantly(true)}, true // Only pg_catalog has such objects.
	case "pg_is_in_recovery":
		return infoFunc{0, 0, constantly(false)}, true
	case "pg_relation_is_publishable", "pg_is_other_temp_schema":
		return infoFunc{1, 1, constantly(false)}, true
	case "getdatabaseencoding":
		return infoFunc{0, 0, constantly("UTF8")}, true
	case "pg_tablespace_location":
		return infoFunc{1, 1, constantly("")}, true
	case "pg_get_triggerdef":
		return infoFunc{1, 2, constantly(nil)}, true
	case "pg_get_statisticsobjdef", "pg_get_statisticsobjdef_columns", "pg_get_partition_constraintdef", "pg_partition_root",
		"pg_get_function_sqlbody", "pg_relation_filepath": // No object has these properties. A function's body is in prosrc.
		return infoFunc{1, 1, constantly(nil)}, true
	case "pg_stat_get_numscans": // Scans are not counted.
		return infoFunc{1, 1, func(b *Binder, _ []planner.Expr, location int32) (planner.Expr, error) {
			return b.At(&planner.Literal{DataType: catalog.BigInt}, location), nil
		}}, true
	case "format_type":
		return infoFunc{2, 2, (*Binder).formatType}, true
	}
	return infoFunc{}, false
}

// constantly returns a function whose result is the same text or boolean for all arguments. nil gives a NULL of type
// text.
func constantly(value any) func(*Binder, []planner.Expr, int32) (planner.Expr, error) {
	dt := catalog.Text
	if _, ok := value.(bool); ok {
		dt = catalog.Boolean
	}
	return func(b *Binder, _ []planner.Expr, location int32) (planner.Expr, error) {
		return b.At(&planner.Literal{Value: value, DataType: dt}, location), nil
	}
}

// ServerCall applies a function about the server or the session to bound arguments. It
// returns nil for other functions.
func (b *Binder) ServerCall(name string, args []planner.Expr, location int32) (planner.Expr, error) {
	if name == "pg_typeof" && len(args) == 1 {
		if name := domainTypeOf(b, args[0], location); name != nil {
			return name, nil
		}
		// For a Flight client, all character types are text.
		if dt := args[0].Type(); pgtypes.IsAlias(dt) && (b.Semantics.Has(semantics.PostgresCatalog) || !typecheck.IsVarchar(dt) && !pgtypes.IsCharacter(dt)) {
			return b.At(&planner.Literal{Value: sqltype.AliasName(dt), DataType: catalog.Text}, location), nil
		}
		return b.enumTypeOf(args[0], location), nil
	}
	if name == "age" && len(args) == 1 && args[0].Type() == pgtypes.XID {
		return transactionAge(b, args[0], location)
	}
	fn, ok := infoFuncs(name)
	if !ok {
		return lockCall(b, name, args, location)
	}
	if len(args) < fn.least || len(args) > fn.most {
		return b.types.Call(name, args, location) // this reports that the function does not exist
	}
	return fn.result(b, args, location)
}

// formatType binds format_type as a CASE over the oids in pg_type. The name includes the parameters of a VARCHAR, a
// DECIMAL or a timestamp.
func (b *Binder) formatType(args []planner.Expr, location int32) (planner.Expr, error) {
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
		case "time without time zone", "time with time zone":
			base, rest = "time", strings.TrimPrefix(t.Name, "time")
			parameters, given = print(mod), call(">=", mod, number(0))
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
	for _, n := range b.enumNames() {
		out.Whens = append(out.Whens, planner.When{Cond: call("=", oid, number(n.OID)), Then: text(n.String())})
	}
	if failed != nil {
		return nil, failed
	}
	return b.At(out, location), nil
}

// SessionValue binds CURRENT_USER and the similar functions that PostgreSQL writes without parentheses. It reports false for
// other functions.
func (b *Binder) SessionValue(f *pgquery.SQLValueFunction) (planner.Expr, bool) {
	text := ""
	switch f.Op {
	case pgquery.SQLValueFunctionOp_SVFOP_SESSION_USER:
		text = cmp.Or(b.caller.Login, b.caller.User, userName)
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_USER, pgquery.SQLValueFunctionOp_SVFOP_USER, pgquery.SQLValueFunctionOp_SVFOP_CURRENT_ROLE:
		text = cmp.Or(b.caller.User, userName)
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_CATALOG:
		text = parse.Database
	default:
		return nil, false
	}
	return b.At(&planner.Literal{Value: text, DataType: catalog.Text}, f.Location), true
}

// As returns the caller with another current_user, and the same session_user.
func (c Caller) As(role string) Caller {
	c.User, c.Login = role, cmp.Or(c.Login, c.User, userName)
	return c
}
