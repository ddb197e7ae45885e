package infobind

import (
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/inline"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// signatureOID returns the identifier of the function that a text such as f(integer) names, as a constant.
func (b *Binder) signatureOID(text string, location int32) (*pgquery.Node, error) {
	functions := b.env.Info.Functions
	if functions == nil || b.caller.InView {
		return nil, b.Unsupported(location, "the signature of a function in a definition")
	}
	var named *pgquery.ObjectWithArgs
	if statements, err := parse.Parse("ALTER FUNCTION " + text + "\nRENAME TO x"); err == nil && len(statements) == 1 {
		named = statements[0].Tree.GetRenameStmt().GetObject().GetObjectWithArgs()
	}
	if named == nil || named.ArgsUnspecified || len(named.Objname) > 2 {
		return nil, b.ErrorAt(sqlstate.InvalidName, location, "%q is not the signature of a function", text).WithHint("Write it as in f(integer, text).")
	}
	params := make([]catalog.Column, len(named.Objargs))
	for i, n := range named.Objargs {
		n.GetTypeName().Location = location
		t, err := sqltype.ResolveWithDomains(b.Reporter, n.GetTypeName())
		if err != nil {
			return nil, err
		}
		params[i].Type, params[i].Domain = inline.Unmodified(t.DataType), t.Domain
	}
	name := append([]string{""}, syntax.Strings(named.Objname)...)
	found, err := functions.ObjectsNamed(privilege.Function, name[len(name)-2], name[len(name)-1])
	if err != nil {
		return nil, b.WithLocation(err, location)
	}
	for _, o := range found {
		if inline.SameParams(o.Function.Params, params) {
			return oidConstant(functions.FunctionOID(o), location), nil
		}
	}
	return nil, b.ErrorAt(sqlstate.UndefinedFunction, location, "user-defined function %q does not exist", text)
}

// functionIsVisible binds pg_function_is_visible, which is always true in a Flight session.
func (b *Binder) functionIsVisible(args []planner.Expr, location int32) (_ planner.Expr, err error) {
	in := &planner.InList{Negate: true}
	if c := b.env.Info.Definitions; c != nil && b.Semantics.Has(semantics.PostgresCatalog) {
		for _, oid := range c.HiddenFunctions() {
			in.List = append(in.List, &planner.Literal{Value: oid, DataType: catalog.BigInt})
		}
	}
	if len(in.List) == 0 {
		return constantly(true)(b, args, location)
	}
	in.Arg, err = b.types.Convert(args[0], catalog.BigInt)
	return b.At(in, location), err
}

func oidConstant(oid int64, location int32) *pgquery.Node {
	number := &pgquery.A_Const{Location: location, Val: &pgquery.A_Const_Fval{Fval: &pgquery.Float{Fval: strconv.FormatInt(oid, 10)}}}
	return &pgquery.Node{Node: &pgquery.Node_AConst{AConst: number}}
}
