package funcdef

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// In PostgreSQL's grammar, a macro is a function that returns "any" or SETOF "any". CREATE MACRO stands for that form, and
// pg_dump writes it.

func isAnyType(t *pgquery.TypeName) bool {
	name := syntax.Strings(t.GetNames())
	return len(t.GetArrayBounds()) == 0 && (slices.Equal(name, []string{"any"}) || slices.Equal(name, []string{"pg_catalog", "any"}))
}

// macro binds the signature and the body of a macro.
func (b Binder) macro(stmt *pgquery.CreateFunctionStmt, o *catalog.Object) error {
	f := o.Function
	f.Macro, f.Unresolved, f.Set, f.Results = true, true, stmt.ReturnType.Setof, []catalog.Column{{Type: catalog.Null, Nullable: true}}
	if err := b.checkMacroOptions(f); err != nil {
		return err
	}
	bodies := syntax.Strings(option(stmt.Options, "as").GetArg().GetList().GetItems())
	if len(bodies) != 1 || stmt.SqlBody != nil {
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "a function that returns %s needs one quoted body", catalog.AnyType).WithHint("Use CREATE MACRO.")
	}
	lexer := sqllex.New(bodies[0])
	session, err := ddltext.DefinitionAt(b.Reporter, bodies[0], lexer.Next().Start, b.Session)
	if err != nil {
		return err
	}
	// Only a call shows which switches matter, so the body keeps all, and the version.
	f.Body.Query = semantics.Mark(parse.ForStorage(trimmed(bodies[0])), session.Semantics()&(semantics.Text|semantics.Versions))
	f.Body.NumericRules = session.Semantics().Numerics()
	for _, n := range stmt.Parameters {
		if err := b.macroParameter(n.GetFunctionParameter(), f); err != nil {
			return err
		}
	}
	err = b.checkMacroBody(o)
	if cause, ok := err.(*sqlstate.Error); ok {
		return cause.At(0) // The position is one in the stored text.
	}
	return err
}

func (b Binder) checkMacroOptions(f *catalog.Function) error {
	if f.Macro && (f.Definer || f.Strict) {
		return b.Unsupported(-1, "a macro that is STRICT or SECURITY DEFINER").WithHint("Write a function with types.")
	}
	return nil
}

// macroParameter adds a parameter. Its default is bound at each call, and so keeps the type of its expression.
func (b Binder) macroParameter(p *pgquery.FunctionParameter, f *catalog.Function) (err error) {
	c := catalog.Column{Type: catalog.Null, Nullable: true}
	if !isAnyType(p.ArgType) {
		if c, err = b.valueType(p.ArgType); err != nil {
			return err
		}
	}
	c.Name = p.Name
	switch {
	case p.Name == "" || p.Mode != pgquery.FunctionParameterMode_FUNC_PARAM_DEFAULT && p.Mode != pgquery.FunctionParameterMode_FUNC_PARAM_IN:
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "each parameter of a macro must be an input with a name")
	case c.Domain != nil:
		return b.Unsupported(-1, "a domain as the type of a macro's parameter")
	case len(f.Params) == maxParams:
		return b.ErrorAt(sqlstate.ProgramLimitExceeded, -1, "a macro has at most %d parameters", maxParams)
	case slices.ContainsFunc(f.Params, func(other catalog.Column) bool { return other.Name == p.Name }):
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "parameter name %q is used more than once", p.Name)
	case p.Defexpr == nil && len(f.Params) > 0 && f.Params[len(f.Params)-1].Default != "":
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "a parameter after one with a default needs a default too")
	case p.Defexpr != nil:
		c.Default, err = parse.FormatExpr(p.Defexpr)
		if err == nil {
			_, err = querybind.MacroDefault(b.Binder, f, &c)
		}
	}
	f.Params = append(f.Params, c)
	return err
}

// checkMacroBody reports the errors that do not depend on the arguments of a call.
func (b Binder) checkMacroBody(o *catalog.Object) error {
	statements, err := parse.Stored(o.Function.Body.Query)
	if err != nil {
		return err
	}
	if len(statements) != 1 || statements[0].Tree.GetSelectStmt() == nil || statements[0].Describes != parse.Nothing || statements[0].Verb != "" {
		return b.Unsupported(-1, "a macro whose body is not one query")
	}
	body := statements[0].Tree.GetSelectStmt()
	isExpression := len(body.TargetList) == 1 && b.OnlyFields(body, "target_list", "limit_option") == nil
	if !o.Function.Set && (!isExpression || body.TargetList[0].GetResTarget().Name != "") {
		return b.ErrorAt(sqlstate.SyntaxError, -1, "the body of %s is not one expression", o).WithHint("Put a subquery in parentheses, or write AS TABLE query.")
	}
	if querybind.RestoresDump(b.Binder) { // A dump may define a macro before what it names.
		return nil
	}
	checker := querybind.New(b.Ctx, b.Statement(), b.Session, b.Env.Catalog, nil)
	checker.ReadsNoRows = true
	return cmp.Or(querybind.CheckMacroNames(checker, o), b.Ctx.Err())
}

// anyOrValueType is valueType for a name in DROP or ALTER, which may be that of a macro.
func (b Binder) anyOrValueType(t *pgquery.TypeName) (catalog.Column, error) {
	if isAnyType(t) {
		return catalog.Column{Type: catalog.Null}, nil
	}
	return b.valueType(t)
}
