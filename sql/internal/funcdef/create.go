package funcdef

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/sql/internal/querybind"
	"skein/sql/internal/tabledef"
	"skein/sqlstate"
)

// Binder binds one statement about a function.
type Binder struct {
	*querybind.Binder
	// Definitions binds the defaults of parameters.
	Definitions *tabledef.Binder
}

// Create sets the function of a named object. If it replaces an existing function, the object takes over that
// function's identity.
func (b Binder) Create(stmt *pgquery.CreateFunctionStmt, o *catalog.Object) error {
	f := &catalog.Function{Volatility: "volatile", Body: catalog.View{NumericRules: b.Session.Semantics().Numerics()}, Routine: newRoutine(stmt)}
	if err := b.Options(f, stmt.Options); err != nil {
		return err
	}
	o.Function = f
	others, err := b.Resolver.FindObjects(privilege.Function, []string{o.Schema, o.Name}, -1)
	if err = cmp.Or(b.definition(stmt, o), err); err != nil {
		return err
	}
	at := slices.IndexFunc(others, o.SameSignature)
	if at < 0 || !stmt.Replace {
		return nil
	}
	old := others[at]
	if old.IsProcedure() != o.IsProcedure() {
		return b.ErrorAt(sqlstate.WrongObjectType, -1, "cannot change the kind of existing %s", old).WithHint("Drop it first.")
	}
	was := *old.Function
	if o.IsRoutine() && len(was.Results) == 1 && len(f.Results) == 1 { // The name of an only result is no part of its type.
		was.Results = slices.Clone(was.Results)
		was.Results[0].Name = f.Results[0].Name
	}
	if change := was.BrokenBy(f); change != "" {
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "cannot %s of existing %s", change, old).WithHint("Use DROP FUNCTION %s first.", old.Signature())
	}
	o.ID, o.Revision, o.Comment = old.ID, old.Revision, old.Comment
	return nil
}

// definition binds the signature and the body.
func (b Binder) definition(stmt *pgquery.CreateFunctionStmt, o *catalog.Object) error {
	if o.IsRoutine() {
		return b.routine(stmt, o.Function)
	}
	if isAnyType(stmt.ReturnType) {
		return b.macro(stmt, o)
	}
	if err := b.signature(stmt, o.Function); err != nil {
		return err
	}
	if err := b.body(stmt, o); err != nil {
		return err
	}
	return b.checkPathReaders(o.Function)
}

// Options applies the options of CREATE FUNCTION or ALTER FUNCTION.
func (b Binder) Options(f *catalog.Function, options []*pgquery.Node) error {
	for i, n := range options {
		def := n.GetDefElem()
		if def.Defname != "set" && option(options[:i], def.Defname) != nil {
			return b.ErrorAt(sqlstate.SyntaxError, def.Location, "conflicting or redundant options")
		}
		isForProcedures := slices.Contains([]string{"language", "security", "set", "as"}, def.Defname)
		if f.Routine != nil && f.Routine.Procedure && !isForProcedures {
			return b.ErrorAt(sqlstate.InvalidFunction, def.Location, "invalid attribute in procedure definition")
		}
		switch word := def.Arg.GetString_().GetSval(); def.Defname {
		case "language":
			if !strings.EqualFold(word, "sql") && !strings.EqualFold(word, catalog.PLpgSQL) {
				return b.Unsupported(def.Location, "language %q", word).WithHint("Use LANGUAGE sql or plpgsql.")
			}
		case "volatility":
			f.Volatility = word
		case "strict":
			f.Strict = def.Arg.GetBoolean().GetBoolval()
		case "security":
			f.Definer = def.Arg.GetBoolean().GetBoolval()
		case "set":
			if err := b.setting(f, def); err != nil {
				return err
			}
		case "as", "parallel", "cost", "rows", "leakproof": // The planner sees the body, and needs no hints.
		default:
			return b.Unsupported(def.Location, "the function option %s", strings.ToUpper(def.Defname))
		}
	}
	return b.checkMacroOptions(f)
}

// option returns the option of a name, or nil.
func option(options []*pgquery.Node, name string) *pgquery.DefElem {
	for _, n := range options {
		if def := n.GetDefElem(); def.Defname == name {
			return def
		}
	}
	return nil
}
