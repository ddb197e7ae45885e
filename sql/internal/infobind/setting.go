package infobind

import (
	"skein/catalog"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sqlstate"
)

// PostgresVersion returns the version of PostgreSQL that is reported to a client. A PostgreSQL client chooses its
// catalog queries by the version, and so gets the version of the emulated catalog. Other clients get the version of the
// grammar.
func PostgresVersion(postgresClient bool) string {
	if postgresClient {
		return "15.0"
	}
	return "17.0"
}

// version binds version(). The text begins like PostgreSQL's, because clients parse it.
func (b *Binder) version(args []planner.Expr, location int32) (planner.Expr, error) {
	return constantly("PostgreSQL "+PostgresVersion(b.Semantics.Has(semantics.PostgresCatalog))+" (Skein)")(b, args, location)
}

// currentSetting binds current_setting(name [, missing_ok]). With constant arguments it is a constant, so that scans can use it.
func (b *Binder) currentSetting(args []planner.Expr, location int32) (_ planner.Expr, err error) {
	if b.env.Session.Settings == nil {
		return nil, b.Unsupported(location, "current_setting without a session's settings")
	}
	if len(args) == 1 {
		args = append(args, &planner.Literal{Value: false, DataType: catalog.Boolean})
	}
	args[0], err = b.types.Convert(args[0], catalog.Text)
	if err != nil {
		return nil, err
	}
	args[1], err = b.types.Convert(args[1], catalog.Boolean)
	if err != nil {
		return nil, err
	}
	name, _ := args[0].(*planner.Literal)
	missingOK, _ := args[1].(*planner.Literal)
	running := b.env.Session.SetConfig
	switch {
	case name == nil || missingOK == nil:
	case name.Value == nil || missingOK.Value == nil:
		return b.At(&planner.Literal{DataType: catalog.Text}, location), nil
	case running != nil && running.SetsConfig(), b.caller.ReadsNoSettings:
	default:
		value, err := b.env.Session.Settings.Setting(b.ctx, name.Value.(string))
		switch unknown := sqlstate.CodeOf(err) == sqlstate.UndefinedObject; {
		case err == nil:
			return b.At(&planner.Literal{Value: value, DataType: catalog.Text}, location), nil
		case unknown && missingOK.Value.(bool):
			return b.At(&planner.Literal{DataType: catalog.Text}, location), nil
		case unknown && running != nil && running.IsCustomSetting(name.Value.(string)): // A view or a prepared statement may precede the SET.
		default:
			return nil, b.WithLocation(err, location)
		}
	}
	return b.types.Call("current_setting", args, location)
}

// setConfig binds set_config(name, value, is_local).
func (b *Binder) setConfig(args []planner.Expr, location int32) (planner.Expr, error) {
	running := b.env.Session.SetConfig
	if running == nil {
		return nil, b.Unsupported(location, "set_config without a session's settings")
	}
	running.NoteSetConfig()
	return b.types.Call("set_config", args, location)
}

// sleepFor binds pg_sleep_for(interval).
func (b *Binder) sleepFor(args []planner.Expr, location int32) (planner.Expr, error) {
	length, err := b.types.Convert(args[0], catalog.Interval)
	if err != nil {
		return nil, err
	}
	now, err := b.types.Call("clock_timestamp", nil, location)
	if err != nil {
		return nil, err
	}
	end, err := b.types.Call("+", []planner.Expr{now, length}, location)
	if err != nil {
		return nil, err
	}
	return b.types.Call("pg_sleep_until", []planner.Expr{end}, location)
}

// CurrentSchema binds current_schema. For a PostgreSQL client it is NULL if the search path has no schema that it may use.
func (b *Binder) CurrentSchema(location int32) planner.Expr {
	out := &planner.Literal{Value: b.caller.Schema, DataType: catalog.Text}
	switch path := b.searchPath(false); {
	case b.Semantics.Has(semantics.PostgresCatalog) && (len(path) == 0 || b.caller.Schema == "pg_none"):
		out.Value = nil
	case b.caller.Schema == "pg_temp" && len(path) > 0:
		out.Value = path[0]
	}
	return b.At(out, location)
}
