package funcdef

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// setting applies a SET or RESET clause.
func (b Binder) setting(f *catalog.Function, def *pgquery.DefElem) error {
	set := def.Arg.GetVariableSetStmt()
	paths := b.Env.Session.Path
	if f.Routine != nil && !strings.EqualFold(set.Name, "search_path") {
		if err := b.routineSetting(f, set); err != nil || set.Kind != pgquery.VariableSetKind_VAR_RESET_ALL {
			return err
		}
	}
	if set.Kind != pgquery.VariableSetKind_VAR_RESET_ALL && !strings.EqualFold(set.Name, "search_path") || paths == nil {
		return b.Unsupported(def.Location, "SET %s on a function", strings.ToLower(set.Name)).
			WithHint("A function is inlined, and runs with the settings of its caller. Only search_path can be set.")
	}
	f.SearchPath = nil
	if set.Kind == pgquery.VariableSetKind_VAR_SET_CURRENT {
		temporary := func(schema string) bool { return strings.HasPrefix(schema, catalog.TempSchemaPrefix) }
		f.SearchPath = slices.DeleteFunc(paths.SearchPath(false), temporary)
		if len(f.SearchPath) == 0 {
			f.SearchPath = []string{""}
		}
	}
	for _, n := range set.Args {
		schema := n.GetAConst().GetSval()
		if schema == nil {
			return b.Unsupported(syntax.Location(n), "a number in search_path")
		}
		f.SearchPath = append(f.SearchPath, schema.Sval)
	}
	return nil
}

// onOwnPath returns the catalog that finds names as the calls of a function would.
func (b Binder) onOwnPath(f *catalog.Function) bindenv.Catalog {
	if f.SearchPath == nil {
		return b.Env.Catalog
	}
	return b.Env.Session.Path.WithSearchPath(f.SearchPath)
}

// checkPathReaders refuses a body that would read the caller's search path in place of the function's.
func (b Binder) checkPathReaders(f *catalog.Function) error {
	if f.SearchPath == nil {
		return nil
	}
	statements, err := parse.Stored(f.Body.Query)
	if err != nil {
		return err
	}
	body := statements[0].Tree
	for _, name := range querybind.SequenceNames(body) {
		if len(sqllex.SplitName(name.Sval)) == 1 && f.SequenceSchema() == "" {
			return b.Unsupported(-1, "sequence %q without its schema, in a function whose search_path has no single schema,", name.Sval)
		}
	}
	reads := slices.ContainsFunc(parse.FindAll[*pgquery.SQLValueFunction](body), func(v *pgquery.SQLValueFunction) bool {
		return v.Op == pgquery.SQLValueFunctionOp_SVFOP_CURRENT_SCHEMA
	})
	for _, call := range parse.FindAll[*pgquery.FuncCall](body) {
		name := syntax.Strings(call.Funcname)[len(call.Funcname)-1]
		reads = reads || strings.HasPrefix(name, "current_schema") || strings.HasPrefix(name, "to_reg") || strings.HasSuffix(name, "_is_visible") ||
			name == "current_setting" && len(call.Args) > 0 && strings.EqualFold(call.Args[0].GetAConst().GetSval().GetSval(), "search_path")
	}
	if reads {
		return b.Unsupported(-1, "reading the search path in a function that sets it")
	}
	return nil
}

// Alter applies the options of ALTER FUNCTION to a copy of a function. Its body keeps the meaning of
// its names, so a search path on which they would mean something else is refused.
func (b Binder) Alter(o *catalog.Object, options []*pgquery.Node) error {
	was := o.Function
	o.Function = new(*was)
	if was.Routine != nil { // Each call resolves its names.
		o.Function.Routine = new(*was.Routine)
		return b.Options(o.Function, options)
	}
	if err := b.Options(o.Function, options); err != nil || o.Function.SearchPath == nil || slices.Equal(was.SearchPath, o.Function.SearchPath) {
		return err
	}
	if was.Macro { // Each call resolves its names.
		return nil
	}
	trial := *o
	trial.Function = new(*o.Function)
	trial.Function.Qualifiers = nil
	if _, err := b.checkQuery(&trial, b.onOwnPath(o.Function)); err == nil && !was.Unresolved {
		now := trial.Function.Body
		sameTable := func(a, b catalog.ViewSource) bool { return a.Table == b.Table }
		if !slices.EqualFunc(now.Sources, was.Body.Sources, sameTable) || !slices.Equal(now.Objects, was.Body.Objects) {
			return b.Unsupported(-1, "a search_path on which the names in %s mean other objects", o).WithHint("Use CREATE OR REPLACE FUNCTION.")
		}
	}
	return b.checkPathReaders(o.Function)
}
