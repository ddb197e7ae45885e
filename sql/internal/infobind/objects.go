package infobind

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// textKey returns the arguments that select a text.
func textKey(t bindenv.ObjectText) [2]any {
	if t.Column > 0 || t.Class == "" {
		return [2]any{t.OID, t.Column}
	}
	return [2]any{t.OID, t.Class}
}

// objectFuncs are the functions that describe an object, with the number of their arguments.
var objectFuncs = map[string]struct {
	least, most int
	second      arrow.DataType // nil for a formatting option, which is ignored because the text keeps its author's layout
}{
	"obj_description": {1, 2, catalog.Text}, "shobj_description": {2, 2, catalog.Text}, "col_description": {2, 2, catalog.BigInt},
	"pg_get_indexdef": {1, 3, catalog.BigInt}, "pg_get_partkeydef": {1, 1, catalog.Text}, "pg_table_is_visible": {1, 1, catalog.Text},
	"pg_get_functiondef": {1, 1, nil}, "pg_get_function_result": {1, 1, nil},
	"pg_get_function_arguments": {1, 1, nil}, "pg_get_function_identity_arguments": {1, 1, nil},
	"pg_get_viewdef": {1, 2, nil}, "pg_get_ruledef": {1, 2, nil}, "pg_get_constraintdef": {1, 2, nil}, "pg_get_userbyid": {1, 2, nil},
}

// objectCall binds the functions that describe an object. It returns nil for
// other calls. The texts are those of the present metadata version, for which the plan lasts.
func (b *Binder) objectCall(name string, f *pgquery.FuncCall) (planner.Expr, error) {
	fn, ok := objectFuncs[name]
	if !ok {
		return nil, nil
	}
	if len(f.Args) < fn.least || len(f.Args) > fn.most {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s with %d arguments does not exist", name, len(f.Args))
	}
	nodes := slices.Clone(f.Args)
	var err error
	if text := nodes[0].GetAConst().GetSval(); text != nil && name == "pg_get_viewdef" && strings.Trim(text.Sval, "0123456789") != "" {
		nodes[0], err = b.namedOID("regclass", text.Sval, f.Location)
	} else {
		nodes[0], err = b.withOID(nodes[0])
	}
	if err != nil {
		return nil, err
	}
	args, err := b.operands.Exprs(nodes)
	if err != nil {
		return nil, err
	}
	if fn.second == nil {
		if args = args[:1]; !typecheck.IsUntyped(args[0]) && args[0].Type().ID() == arrow.STRING {
			if name != "pg_get_viewdef" {
				return nil, b.Unsupported(f.Location, "%s of a computed name", name).WithHint("Pass the oid.")
			}
			named := &pgquery.FuncCall{Args: nodes[:1], Location: f.Location}
			return b.formulaCall(name, formula{1, always("pg_get_viewdef($1::regclass::oid)")}, named)
		}
	}
	args = args[:min(len(args), 2)] // a third argument only selects formatting
	for i, dt := range []arrow.DataType{catalog.BigInt, fn.second}[:len(args)] {
		args[i], err = b.types.Convert(args[i], dt)
		if err != nil {
			return nil, err
		}
	}
	if name == "pg_table_is_visible" {
		return b.isVisible(args[0], f.Location)
	}
	if oid, constant := args[0].(*planner.Literal); constant && oid.Value != nil && name == "pg_get_viewdef" { // pg_dump asks for each view.
		if c := b.env.Info.Dumps; c != nil {
			if err := c.CheckDump(b.ctx, oid.Value.(int64)); err != nil {
				return nil, err
			}
		}
		if c := b.env.Info.Definitions; c != nil && !b.looksUp() {
			return b.chooseText(c.ViewQuery(oid.Value.(int64)), args, f.Location)
		}
	}
	subject, texts := name, func(info bindenv.Info) []bindenv.ObjectText { return objectTexts(info, name) }
	if name == "pg_get_constraintdef" && b.Semantics.Has(semantics.PostgresCatalog) && nodes[len(nodes)-1].GetAConst().GetBoolval().GetBoolval() {
		subject, texts = "pretty "+name, func(info bindenv.Info) []bindenv.ObjectText { return prettyChecks(objectTexts(info, name)) }
	}
	if b.looksUp() {
		return b.lookUpText(subject, texts, args, f.Location)
	}
	return b.chooseText(texts(b.env.Info), args, f.Location)
}

// prettyChecks leaves one pair of parentheses around the condition of each CHECK.
func prettyChecks(texts []bindenv.ObjectText) []bindenv.ObjectText {
	for i, t := range texts {
		if rest, ok := strings.CutPrefix(t.Text, "CHECK (("); ok {
			end := strings.LastIndex(rest, ")")
			texts[i].Text = "CHECK (" + rest[:end] + rest[end+1:]
		}
	}
	return texts
}

// isVisible tests whether the search path finds the relation with an identifier.
func (b *Binder) isVisible(oid planner.Expr, location int32) (planner.Expr, error) {
	if b.env.Info.Objects == nil {
		return b.At(&planner.Literal{Value: true, DataType: catalog.Boolean}, location), nil
	}
	if b.looksUp() {
		return among(b, oid, "visible relations", func(_ context.Context, env *bindenv.Env) ([]int64, error) {
			return env.Info.Objects.VisibleRelations(), nil
		}, location)
	}
	in := &planner.InList{Arg: oid}
	for _, visible := range b.env.Info.Objects.VisibleRelations() {
		in.List = append(in.List, &planner.Literal{Value: visible, DataType: catalog.BigInt})
	}
	return b.At(in, location), nil
}

// objectTexts lists the results that a function can have.
func objectTexts(info bindenv.Info, function string) []bindenv.ObjectText {
	switch functions := info.Functions; {
	case info.Objects == nil:
		return nil
	case functions != nil && strings.HasPrefix(function, "pg_get_function"):
		return functions.FunctionTexts(function)
	case function == "pg_get_ruledef":
		if c := info.Definitions; c != nil {
			return c.RuleDefinitions()
		}
		return nil
	case function == "pg_get_userbyid":
		return info.Objects.RoleNames()
	case function == "pg_get_indexdef":
		return info.Objects.IndexDefinitions()
	case function == "pg_get_partkeydef":
		return info.Objects.PartitionKeys()
	case function == "pg_get_viewdef":
		return info.Objects.ViewQueries()
	case function == "pg_get_constraintdef":
		return info.Objects.ConstraintClauses()
	}
	return slices.DeleteFunc(info.Objects.Comments(), func(t bindenv.ObjectText) bool {
		return (t.Column > 0) != (function == "col_description") || (t.Class == "pg_database") != (function == "shobj_description")
	})
}

// chooseText returns an expression that selects the text whose oid is args[0]. If there is an args[1], the text's
// column or class must match it too.
func (b *Binder) chooseText(texts []bindenv.ObjectText, args []planner.Expr, location int32) (planner.Expr, error) {
	null := &planner.Literal{DataType: catalog.Text}
	if oid, ok := args[0].(*planner.Literal); ok {
		texts = slices.DeleteFunc(texts, func(t bindenv.ObjectText) bool { return oid.Value != t.OID })
	}
	if len(texts) == 0 {
		return b.At(null, location), nil
	}
	if b.caller.PostgresCatalog {
		return b.lookUpText("", func(bindenv.Info) []bindenv.ObjectText { return texts }, args, location)
	}
	shared := b.types.Let()
	for i := range args {
		args[i] = shared.Share(args[i], len(texts))
	}
	out := &planner.Case{DataType: catalog.Text, Else: null}
	for _, t := range texts {
		key := textKey(t)
		conds := make([]planner.Expr, len(args))
		for i, arg := range args {
			var err error
			conds[i], err = b.types.Operators.Compare("=", arg, &planner.Literal{Value: key[i], DataType: arg.Type()}, location)
			if err != nil {
				return nil, err
			}
		}
		out.Whens = append(out.Whens, planner.When{Cond: b.build.Combine("and", conds, location), Then: &planner.Literal{Value: t.Text, DataType: catalog.Text}})
	}
	return shared.Around(b.At(out, location)), b.operands.Step(len(texts))
}

// textListing lists texts by their oids. If paired is set, their names are the two parts of textKey.
func textListing(subject string, texts func(bindenv.Info) []bindenv.ObjectText, paired bool) listing {
	l := listing{subject: subject, list: func(_ context.Context, env *bindenv.Env) (d objectfn.Directory, _ error) {
		for _, t := range texts(env.Info) { // The prefix keeps an empty text from being NULL.
			d.Objects = append(d.Objects, objectfn.Object{OID: t.OID, Value: "." + t.Text})
			if key := textKey(t); paired {
				d.Objects[len(d.Objects)-1].Names = [][]string{{fmt.Sprint(key[0], " ", key[1])}}
			}
		}
		return d, nil
	}}
	if paired {
		l.subject, l.asked = subject+" by two arguments", func(pairs *objectfn.Keys) *objectfn.Keys {
			oids := new(objectfn.Keys)
			for _, name := range pairs.Names {
				digits, _, _ := strings.Cut(name[0], " ")
				oids.Add("", digits)
			}
			return oids
		}
	}
	return l
}

// lookUpText is like chooseText, but uses a directory, so its time does not grow with the number of texts.
func (b *Binder) lookUpText(subject string, texts func(bindenv.Info) []bindenv.ObjectText, args []planner.Expr, location int32) (planner.Expr, error) {
	key, err := b.types.Convert(args[0], catalog.Text)
	if len(args) > 1 {
		for _, part := range []planner.Expr{typecheck.UntypedString(" "), args[1]} {
			if err == nil {
				key, err = b.types.Operators.Concatenate(key, part, location)
			}
		}
		if err == nil {
			key, err = b.types.Call("quote_ident", []planner.Expr{key}, location)
		}
	}
	if err != nil {
		return nil, err
	}
	found, err := b.lookUp(key, textListing(subject, texts, len(args) > 1), location)
	if err != nil {
		return nil, err
	}
	return b.types.Call("substr", []planner.Expr{found, typecheck.IntegerLiteral(2)}, location)
}

// withOID replaces an object reference by the object's oid, also under a cast to oid. The oid of a named table or
// schema becomes a constant, so the plan can be cached. Other nodes are returned unchanged.
func (b *Binder) withOID(n *pgquery.Node) (*pgquery.Node, error) {
	cast := n.GetTypeCast()
	if cast == nil {
		return asOID(n), nil
	}
	names := syntax.Strings(cast.TypeName.Names)
	switch name, text := names[len(names)-1], cast.Arg.GetAConst().GetSval(); {
	case text != nil && name == "regprocedure":
		return b.signatureOID(text.Sval, syntax.Location(cast.Arg))
	case name == "oid":
		return b.withOID(cast.Arg)
	case text != nil && (name == "regclass" || name == "regnamespace"):
		oid, err := b.namedOID(name, text.Sval, syntax.Location(cast.Arg))
		if b.env.Info.Directory == nil || sqlstate.CodeOf(err) != sqlstate.UndefinedTable { // otherwise the name may be that of an index
			return oid, err
		}
	}
	return asOID(n), nil
}

// ComparedOIDs replaces the references on both sides of =, <> or IN by identifiers.
func (b *Binder) ComparedOIDs(e *pgquery.A_Expr) (_ *pgquery.A_Expr, err error) {
	if op := e.Name[0].GetString_().GetSval(); op != "=" && op != "<>" || b.caller.PostgresCatalog {
		return e, nil
	}
	out := &pgquery.A_Expr{Kind: e.Kind, Name: e.Name, Location: e.Location}
	out.Lexpr, err = b.withOID(e.Lexpr)
	if err == nil {
		out.Rexpr, err = b.withOID(e.Rexpr)
	}
	if items := e.Rexpr.GetList().GetItems(); slices.ContainsFunc(items, func(n *pgquery.Node) bool { return referenceOf(n).class != "" }) {
		items = slices.Clone(items)
		for i := 0; i < len(items) && err == nil; i++ {
			items[i], err = b.withOID(items[i])
		}
		out.Rexpr = pgquery.MakeListNode(items)
	}
	return out, err
}

// namedOID returns the identifier of the object that text names, as a constant.
func (b *Binder) namedOID(typeName, text string, location int32) (*pgquery.Node, error) {
	if b.env.Info.Objects == nil {
		return nil, b.Unsupported(location, "type %s", typeName)
	}
	name := parse.RelationName(text)
	var oid int64
	var err error
	switch {
	case name == nil || typeName == "regnamespace" && name.Schemaname != "":
		err = b.ErrorAt(sqlstate.InvalidName, location, "%q is not a valid name", text)
	case name.Catalogname != "":
		err = b.Unsupported(location, "a table of another database")
	case typeName == "regnamespace":
		oid, err = b.env.Info.Objects.SchemaOID(name.Relname)
	case b.caller.InView && name.Schemaname == "" && !strings.HasPrefix(name.Relname, "pg_"):
		err = b.Unsupported(location, "a regclass constant without a schema in a view")
	default:
		oid, err = b.env.Info.Objects.RelationOID(b.ctx, name.Schemaname, name.Relname)
	}
	return oidConstant(oid, location), b.WithLocation(err, location)
}
