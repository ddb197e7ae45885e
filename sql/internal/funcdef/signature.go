package funcdef

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/sql/internal/inline"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/tabledef"
	"skein/sql/parse"
	"skein/sqlstate"
)

// maxParams is PostgreSQL's bound.
const maxParams = 100

var pseudoTypes = strings.Fields("anyelement anyarray anynonarray anyenum anycompatible anycompatiblearray anycompatiblenonarray trigger event_trigger")

// Find returns the function that a name means, with or without the types of its parameters.
func (b Binder) Find(n *pgquery.ObjectWithArgs) (*catalog.Object, error) {
	name := strings.Join(syntax.Strings(n.Objname), ".")
	found, err := b.Resolver.FindObjects(privilege.Function, syntax.Strings(n.Objname), -1)
	if err != nil {
		return nil, err
	}
	if !n.ArgsUnspecified {
		params, shown := make([]catalog.Column, len(n.Objargs)), make([]string, len(n.Objargs))
		for i, arg := range n.Objargs {
			params[i], err = b.anyOrValueType(arg.GetTypeName())
			if hasRoutines := slices.ContainsFunc(found, (*catalog.Object).IsRoutine); hasRoutines || err != nil {
				if own, unknown := b.typeOfRoutine(arg.GetTypeName(), hasRoutines); unknown == nil {
					params[i], err = own, nil
				}
			}
			if err != nil {
				return nil, err
			}
			shown[i] = params[i].SignatureType()
		}
		name += "(" + strings.Join(shown, ", ") + ")"
		found = slices.DeleteFunc(found, func(o *catalog.Object) bool { return !hasParameters(o, params) })
	}
	switch len(found) {
	case 0:
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, -1, "function %s does not exist", name).WithHint("The view information_schema.routines lists the user-defined functions.")
	case 1:
		return found[0], nil
	}
	return nil, b.ErrorAt(sqlstate.AmbiguousFunction, -1, "function name %q is not unique", name).WithHint("Add the types of its parameters, as in %s.", found[0].Signature())
}

// hasParameters reports whether a list of types names a function. For a procedure, the list may include the OUT parameters.
func hasParameters(o *catalog.Object, types []catalog.Column) bool {
	var all []catalog.Column
	if o.IsProcedure() {
		for _, p := range o.Function.Parameters() {
			all = append(all, *p.Column)
		}
	}
	return inline.SameParams(o.Function.Params, types) || all != nil && inline.SameParams(all, types)
}

// valueType resolves the type of a parameter or of one result.
func (b Binder) valueType(t *pgquery.TypeName) (c catalog.Column, _ error) {
	resolved, err := sqltype.ResolveWithDomains(b.Reporter, t)
	switch name := strings.Join(syntax.Strings(t.Names), "."); {
	case resolved.Domain != nil && resolved.MaxLength > 0 && resolved.ID() == arrow.LIST:
		return c, b.Unsupported(t.Location, "a domain over an array of texts with a length, in a signature,").WithHint("Take text[].")
	case err == nil:
		return catalog.Column{Type: inline.Unmodified(resolved.DataType), Domain: resolved.Domain, Nullable: true}, nil
	case t.PctType:
		return c, b.Unsupported(t.Location, "%%TYPE").WithHint("Write the type of the column.")
	case slices.Contains(pseudoTypes, name):
		return c, b.Unsupported(t.Location, "the pseudo-type %s", name)
	case b.rowType(t) != nil:
		return c, b.Unsupported(t.Location, "a parameter of the row type %s", name).WithHint("Pass the columns.")
	}
	return c, err
}

// rowType returns the columns of the relation that a type names, or nil.
func (b Binder) rowType(t *pgquery.TypeName) (columns []catalog.Column) {
	name := append([]string{""}, syntax.Strings(t.Names)...)
	table, err := b.Env.Catalog.Table(b.Ctx, name[len(name)-2], name[len(name)-1])
	if err != nil || table == nil || len(name) > 3 || t.PctType || len(t.ArrayBounds)+len(t.Typmods) > 0 {
		return nil // The caller reports the type.
	}
	for _, c := range table.Columns {
		columns = append(columns, catalog.Column{Name: c.Name, Type: inline.Unmodified(c.Type), Nullable: true})
	}
	return columns
}

// signature binds the parameters and the results.
func (b Binder) signature(stmt *pgquery.CreateFunctionStmt, f *catalog.Function) error {
	for _, n := range stmt.Parameters {
		if err := b.parameter(n.GetFunctionParameter(), f); err != nil {
			return err
		}
	}
	if stmt.ReturnType == nil {
		if f.Results == nil {
			return b.ErrorAt(sqlstate.InvalidFunction, -1, "the function needs a RETURNS clause or OUT parameters")
		}
		return nil
	}
	t := proto.CloneOf(stmt.ReturnType)
	f.Set, t.Setof = t.Setof, false
	record := syntax.Strings(t.Names)[len(t.Names)-1] == "record"
	result, err := b.valueType(t)
	switch {
	case record && f.Results == nil:
		return b.Unsupported(t.Location, "RETURNS record without OUT parameters").WithHint("Use RETURNS TABLE.")
	case record && len(f.Results) > 1, err == nil && inline.SameParams(f.Results, []catalog.Column{result}):
	case f.Results != nil:
		return b.ErrorAt(sqlstate.InvalidFunction, t.Location, "the return type does not match the OUT parameters").WithHint("Omit RETURNS.")
	case err == nil:
		f.Results = []catalog.Column{result}
	default:
		f.Results = b.rowType(t)
		if f.Results == nil {
			return err
		}
	}
	return nil
}

// parameter adds a parameter to the inputs, the results or both.
func (b Binder) parameter(p *pgquery.FunctionParameter, f *catalog.Function) error {
	c, err := b.valueType(p.ArgType)
	if err != nil {
		return err
	}
	switch location := p.ArgType.Location; {
	case p.Mode == pgquery.FunctionParameterMode_FUNC_PARAM_VARIADIC:
		return b.Unsupported(location, "a VARIADIC parameter").WithHint("Take an array.")
	case parameterModes[p.Mode].IsOutput() && p.Name == "":
		return b.Unsupported(location, "an OUT parameter without a name")
	}
	return b.addParameter(p, c, f)
}

// addParameter is parameter once the type is known.
func (b Binder) addParameter(p *pgquery.FunctionParameter, c catalog.Column, f *catalog.Function) (err error) {
	c.Name = p.Name
	location := p.ArgType.Location
	in := p.Mode != pgquery.FunctionParameterMode_FUNC_PARAM_OUT && p.Mode != pgquery.FunctionParameterMode_FUNC_PARAM_TABLE
	out := !in || p.Mode == pgquery.FunctionParameterMode_FUNC_PARAM_INOUT
	sameName := func(other catalog.Column) bool { return p.Name != "" && other.Name == p.Name }
	switch {
	case in && len(f.Params) == maxParams, out && len(f.Results) == tabledef.MaxColumns:
		return b.ErrorAt(sqlstate.ProgramLimitExceeded, location, "a function has at most %d parameters and %d results", maxParams, tabledef.MaxColumns)
	case in && slices.ContainsFunc(f.Params, sameName), out && slices.ContainsFunc(f.Results, sameName):
		return b.ErrorAt(sqlstate.InvalidFunction, location, "parameter name %q is used more than once", p.Name)
	case !in && p.Defexpr != nil:
		return b.ErrorAt(sqlstate.InvalidFunction, location, "only input parameters can have defaults")
	case in && p.Defexpr == nil && len(f.Params) > 0 && f.Params[len(f.Params)-1].Default != "":
		return b.ErrorAt(sqlstate.InvalidFunction, location, "a parameter after one with a default needs a default too")
	}
	if out {
		f.Results = append(f.Results, c)
	}
	if p.Defexpr != nil {
		err = b.setDefault(&c, p.Defexpr)
	}
	if in {
		f.Params = append(f.Params, c)
	}
	return err
}

func (b Binder) setDefault(c *catalog.Column, n *pgquery.Node) (err error) {
	for call := range querybind.SequenceNames(n) {
		return b.Unsupported(call.Location, "a sequence in the default of a parameter")
	}
	c.Default, err = b.Definitions.Default(n, c)
	if err == nil && sqltype.IsDecimal(c.Type) { // The default keeps its digits.
		c.NumericRules = tabledef.NumericsOf(b.Definitions, n)
		c.Default, err = parse.FormatExpr(tabledef.WithoutOwnDomain(b.Reporter, n, c))
		c.Default = semantics.Mark(c.Default, b.Notes.Needed)
	}
	return err
}
