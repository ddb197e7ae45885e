package bind

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/sql/internal/dialect"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	registerVerb(parse.CreateMacro, (*binder).createMacro)
}

// CreateMacro defines all overloads of a macro. With Replace, they take the place of all macros of that name.
type CreateMacro struct {
	Overloads                       []catalog.Object // without ids; their schema does not count if they are temporary
	Replace, IfNotExists, Temporary bool
}

func (c *CreateMacro) substitute(*substitution) (Statement, error) { return c, nil }

func (b *binder) createMacro() (*CreateMacro, error) {
	s := b.Statement()
	m, name := dialect.ReadMacro(s.Text[s.Start:s.End]), s.Tree.GetReindexStmt().GetRelation()
	switch {
	case m == nil || m.Overloads == nil || m.Replace && m.IfNotExists:
		return nil, b.ErrorAt(sqlstate.SyntaxError, name.GetLocation(), "syntax error in the definition of macro %q", name.GetRelname()).
			WithHint(dialect.MacroHint)
	case m.Temporary && name.Schemaname != "":
		return nil, b.ErrorAt(sqlstate.InvalidFunction, name.Location, "a temporary macro cannot be in schema %q", name.Schemaname)
	}
	if err := b.CheckTableRef(name); err != nil {
		return nil, err
	}
	named := catalog.Object{Schema: b.ddl().creationSchema(name.Schemaname), Name: name.Relname}
	out := &CreateMacro{Replace: m.Replace, IfNotExists: m.IfNotExists, Temporary: m.Temporary || named.Schema == querybind.TempSchema}
	if !out.Temporary && catalog.ReservedSchema(named.Schema) {
		return nil, b.Unsupported(name.Location, "a macro in schema %q", named.Schema)
	}
	for _, overload := range m.Overloads {
		o := named
		if err := b.macroOverload(overload, &o); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(out.Overloads, func(other catalog.Object) bool { return other.SameSignature(&o) }) {
			return nil, b.ErrorAt(sqlstate.DuplicateFunction, name.Location, "%s is defined twice", &o)
		}
		out.Overloads = append(out.Overloads, o)
	}
	return out, nil
}

// macroOverload sets the function of o, by binding the CREATE FUNCTION that an overload stands for.
func (b *binder) macroOverload(m dialect.Overload, o *catalog.Object) error {
	s, prefix, result := b.Statement(), "SELECT ", catalog.AnyType
	if m.Table {
		prefix, result = "", "SETOF "+result
	}
	bodyPosition := utf8.RuneCountInString(s.Text[:s.Start+m.Offset]) + 1
	body, err := parse.Parse(prefix + m.Body)
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok {
		return cause.At(bodyPosition + max(cause.Position-1-len(prefix), 0))
	} else if err != nil {
		return err
	}
	if body[0].Parameterized {
		return sqlstate.New(sqlstate.UndefinedParameter, "the body of a macro cannot have the parameters of a statement").At(bodyPosition)
	}
	query := prefix + m.Body
	if b.mainIsDefault() {
		query = withoutMain(body[0])
	}
	params := make([]string, len(m.Params))
	for i, p := range m.Params {
		params[i] = sqllex.QuoteName(sqllex.SplitName(p.Name.Text)...) + " " + cmp.Or(p.Type, catalog.AnyType)
		if p.Default != "" {
			params[i] += " DEFAULT " + p.Default
		}
	}
	err = b.bindFunction("CREATE FUNCTION f("+strings.Join(params, ", ")+") RETURNS "+result+" LANGUAGE sql AS "+sqllex.QuoteString(query), o)
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok {
		return cause.At(0)
	}
	return err
}

// bindFunction sets the function of o from a generated statement, and gives it the session's search path.
func (b *binder) bindFunction(text string, o *catalog.Object) error {
	statements, err := parse.Parse(text)
	if err != nil {
		return err
	}
	own := newBinder(b.Ctx, statements[0], b.Session, b.Env.Catalog, nil)
	if err := own.ddl().functions().Create(statements[0].Tree.GetCreateFunctionStmt(), o); err != nil || b.Env.Session.Path == nil {
		return err
	}
	path := slices.DeleteFunc(b.Env.Session.Path.SearchPath(false), func(schema string) bool { return strings.HasPrefix(schema, catalog.TempSchemaPrefix) })
	if len(path) > 0 && !slices.Equal(path, []string{catalog.DefaultSchema}) {
		o.Function.SearchPath = path
	}
	return nil
}

// macrosNamed returns the overloads of the macro that DROP names without parameters, or nil.
func (b *ddlBinder) macrosNamed(n *pgquery.ObjectWithArgs) []*catalog.Object {
	if !n.GetArgsUnspecified() {
		return nil
	}
	found, _ := b.lookup.Resolver.FindObjects(privilege.Function, syntax.Strings(n.Objname), -1) // The lookup of one function reports the error.
	if slices.ContainsFunc(found, func(o *catalog.Object) bool { return !o.IsMacro() }) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(found), func(o *catalog.Object) bool { return o.Schema != found[0].Schema })
}
