package jsonbind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/jsonpath"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// IsPathType reports whether t names the type jsonpath.
func IsPathType(t *pgquery.TypeName) bool {
	name := strings.Join(syntax.Strings(t.Names), ".")
	return (name == "jsonpath" || name == "pg_catalog.jsonpath") && t.ArrayBounds == nil && t.Typmods == nil
}

// PathCast binds a cast to jsonpath. The result is the path's canonical text.
func (b *Binder) PathCast(t *pgquery.TypeCast) (planner.Expr, error) {
	path, err := b.operands.Expr(t.Arg)
	if err != nil {
		return nil, err
	}
	if !typecheck.IsUntyped(path) && !sqltype.IsText(path.Type()) {
		return nil, b.ErrorAt(sqlstate.CannotCoerce, t.TypeName.Location, "type %s cannot be cast to jsonpath", catalog.TypeName(path.Type()))
	}
	return b.types.CallInternal("jsonpath", []planner.Expr{path}, t.TypeName.Location)
}

// behaviors are what each query function allows before ON EMPTY and ON ERROR.
var behaviors = map[pgquery.JsonExprOp][]string{
	pgquery.JsonExprOp_JSON_EXISTS_OP: {"ERROR", "TRUE", "FALSE", "UNKNOWN"},
	pgquery.JsonExprOp_JSON_VALUE_OP:  {"ERROR", "NULL", "DEFAULT"},
	pgquery.JsonExprOp_JSON_QUERY_OP:  {"ERROR", "NULL", "EMPTY ARRAY", "EMPTY OBJECT", "DEFAULT"},
}

// behavior returns the words before ON EMPTY or ON ERROR, or "" without the clause.
func behavior(on *pgquery.JsonBehavior) string {
	if on == nil {
		return ""
	}
	return strings.ReplaceAll(strings.TrimPrefix(on.Btype.String(), "JSON_BEHAVIOR_"), "_", " ")
}

// queryFunction binds JSON_EXISTS, JSON_VALUE and JSON_QUERY.
func (b *Binder) queryFunction(f *pgquery.JsonFuncExpr) (planner.Expr, error) {
	document, documentErr := b.jsonInput(f.ContextItem.RawExpr, catalog.JSONB)
	path, pathErr := b.operands.Expr(f.Pathspec)
	vars, temporal, err := b.passing(f.Passing, f.Location)
	if err := cmp.Or(documentErr, pathErr, err); err != nil {
		return nil, err
	}
	if !typecheck.IsUntyped(path) && !sqltype.IsText(path.Type()) {
		return nil, b.ErrorAt(sqlstate.DatatypeMismatch, syntax.Location(f.Pathspec), "the path must be of type jsonpath or text, not %s", catalog.TypeName(path.Type()))
	}
	if path, err = b.types.Convert(path, catalog.Text); err != nil {
		return nil, err
	}
	return b.apply(f, document, path, vars, temporal)
}

// apply binds a query function whose operands are bound.
func (b *Binder) apply(f *pgquery.JsonFuncExpr, document, path, vars planner.Expr, temporal bool) (planner.Expr, error) {
	for _, on := range []*pgquery.JsonBehavior{f.OnEmpty, f.OnError} {
		if on != nil && !slices.Contains(behaviors[f.Op], behavior(on)) {
			return nil, b.ErrorAt(sqlstate.SyntaxError, on.Location, "%s does not allow %s here", strings.TrimSuffix(f.Op.String(), "_OP"), behavior(on)).
				WithHint("Use one of %s.", strings.Join(behaviors[f.Op], ", "))
		}
	}
	args := []planner.Expr{document, path, vars, planner.BoolLiteral(behavior(f.OnError) != "ERROR"), b.zoneFor(path, temporal)}
	if f.Op == pgquery.JsonExprOp_JSON_EXISTS_OP {
		return b.exists(f, args)
	}
	return b.query(f, args)
}

// zoneFor returns the session's time zone, unless the call does not depend on it. Such a call can then be used in an
// index.
func (b *Binder) zoneFor(path planner.Expr, temporalVars bool) planner.Expr {
	if l, ok := path.(*planner.Literal); ok && l.Value != nil && !temporalVars {
		if parsed, err := jsonpath.Parse(l.Value.(string)); err == nil && !parsed.Temporal {
			return textLiteral("UTC")
		}
	}
	return b.types.Zone()
}

// passing binds the variables of PASSING as an object. If two have the same name, the first counts. temporal says that
// a variable is a date or a time.
func (b *Binder) passing(arguments []*pgquery.Node, location int32) (vars planner.Expr, temporal bool, err error) {
	var members []planner.Expr
	for _, n := range slices.Backward(arguments) {
		name := n.GetJsonArgument().Name
		value, err := b.operands.Expr(jsonValue(n.GetJsonArgument().Val))
		if err != nil {
			return nil, false, err
		}
		if id := value.Type().ID(); id == arrow.DATE32 || coltype.IsTimeOfDay(value.Type()) || id == arrow.TIMESTAMP {
			name, temporal = jsonpath.DatetimePrefix+name, true
		}
		members = append(members, textLiteral(name), value)
	}
	vars, err = b.types.Call("jsonb_build_object", members, location)
	return vars, temporal, err
}

func (b *Binder) exists(f *pgquery.JsonFuncExpr, args []planner.Expr) (planner.Expr, error) {
	const function = "jsonb_path_exists_tz"
	if on := behavior(f.OnError); on == "ERROR" || on == "UNKNOWN" {
		return b.types.Call(function, args, f.Location)
	}
	shared := b.types.Let()
	for i := range 2 {
		if _, constant := args[i].(*planner.Literal); !constant {
			args[i] = shared.Share(args[i], 2)
		}
	}
	found, err := b.types.Call(function, args, f.Location)
	if err != nil {
		return nil, err
	}
	onError := typecheck.NullWith(typecheck.NullWith(planner.BoolLiteral(behavior(f.OnError) == "TRUE"), args[0]), args[1])
	if found, err = b.types.Call("coalesce", []planner.Expr{found, onError}, f.Location); err != nil {
		return nil, err
	}
	return shared.Around(found), nil
}

// queryClauses returns the result type and the options of JSON_VALUE or JSON_QUERY.
func (b *Binder) queryClauses(f *pgquery.JsonFuncExpr) (t sqltype.Type, options jsonfn.QueryOptions, err error) {
	scalar := f.Op == pgquery.JsonExprOp_JSON_VALUE_OP
	t.DataType = catalog.JSONB
	if scalar {
		t.DataType = catalog.Text
	}
	if f.Output != nil {
		if t, err = sqltype.Resolve(b.Reporter, f.Output.TypeName); err != nil {
			return t, 0, err
		}
	}
	for option, set := range map[jsonfn.QueryOptions]bool{
		jsonfn.ScalarOnly:   scalar,
		jsonfn.Wrap:         f.Wrapper == pgquery.JsonWrapper_JSW_UNCONDITIONAL,
		jsonfn.WrapSeveral:  f.Wrapper == pgquery.JsonWrapper_JSW_CONDITIONAL,
		jsonfn.Unquote:      f.Quotes == pgquery.JsonQuotes_JS_QUOTES_OMIT || scalar && !coltype.IsJSON(t.DataType),
		jsonfn.NullAsNull:   scalar,
		jsonfn.ErrorOnEmpty: behavior(f.OnEmpty) == "ERROR",
	} {
		if set {
			options |= option
		}
	}
	switch format := f.Output.GetReturning().GetFormat(); {
	case options&jsonfn.Unquote != 0 && options&(jsonfn.Wrap|jsonfn.WrapSeveral) != 0:
		err = b.ErrorAt(sqlstate.SyntaxError, f.Location, "JSON_QUERY cannot have both WITH WRAPPER and OMIT QUOTES")
	case format.GetFormatType() != pgquery.JsonFormatType_JS_FORMAT_JSON:
	case scalar:
		err = b.ErrorAt(sqlstate.SyntaxError, format.Location, "JSON_VALUE cannot return FORMAT JSON")
	case !coltype.IsUTF8(t.DataType) || format.Encoding != pgquery.JsonEncoding_JS_ENC_DEFAULT:
		err = b.Unsupported(format.Location, "FORMAT JSON with ENCODING or with a type other than json, jsonb or text")
	}
	return t, options, err
}

// query binds JSON_VALUE or JSON_QUERY as the cast of a text. If a clause supplies a value, the tag
// of that text selects it.
func (b *Binder) query(f *pgquery.JsonFuncExpr, args []planner.Expr) (planner.Expr, error) {
	t, options, err := b.queryClauses(f)
	if err != nil {
		return nil, err
	}
	onEmpty, emptyErr := b.fallback(f.OnEmpty, t)
	onError, err := b.fallback(f.OnError, t)
	if err := cmp.Or(emptyErr, err); err != nil {
		return nil, err
	}
	convert := b.types.TryCast
	if behavior(f.OnError) == "ERROR" {
		convert = b.types.ExplicitCast
	}
	if t.ID() == arrow.LIST && options&jsonfn.Unquote == 0 {
		options |= jsonfn.ArrayOnly
		convert = func(text planner.Expr, t sqltype.Type, location int32) (planner.Expr, error) {
			return b.arrayOf(text, t, behavior(f.OnError) != "ERROR", location)
		}
	}
	if onEmpty != nil || onError != nil {
		options |= jsonfn.Tagged
	}
	length := 0
	if sqltype.IsText(t.DataType) {
		length, t.MaxLength = t.MaxLength, 0
	}
	text, err := b.types.CallInternal(jsonfn.QueryFunc, append(args, intLiteral(int(options)), intLiteral(length)), f.Location)
	if err != nil {
		return nil, err
	}
	if options&jsonfn.Tagged == 0 {
		return convert(text, t, f.Location)
	}
	tagged := planner.LetValue(0, text)
	value, err := b.types.Call("substr", []planner.Expr{tagged, intLiteral(len(jsonfn.ValueTag) + 1)}, f.Location)
	if err == nil {
		value, err = convert(value, t, f.Location)
	}
	if err == nil {
		value, err = b.byTag(tagged, value, onEmpty, onError, f.Location)
	}
	if err != nil {
		return nil, err
	}
	return b.At(planner.Let([]planner.Expr{text}, value), f.Location), nil
}

// byTag chooses between a value, which is NULL if its cast has failed, and the fallbacks, which may be nil.
func (b *Binder) byTag(tagged, value, onEmpty, onError planner.Expr, location int32) (planner.Expr, error) {
	null := planner.Expr(&planner.Literal{DataType: value.Type()})
	onEmpty, emptyErr := b.types.Convert(cmp.Or(onEmpty, null), value.Type())
	onError, err := b.types.Convert(cmp.Or(onError, null), value.Type())
	if err := cmp.Or(emptyErr, err); err != nil {
		return nil, err
	}
	if value, err = b.types.Call("coalesce", []planner.Expr{value, onError}, location); err != nil {
		return nil, err
	}
	is := func(tag string) planner.Expr {
		return &planner.Call{Func: "=", Args: []planner.Expr{tagged, textLiteral(tag)}, DataType: catalog.Boolean, Null: true}
	}
	whens := []planner.When{{Cond: is(jsonfn.EmptyTag), Then: onEmpty}, {Cond: is(jsonfn.ErrorTag), Then: onError}}
	return typecheck.NullWith(&planner.Case{Whens: whens, Else: value, DataType: value.Type()}, tagged), nil
}

// fallback binds the value of ON EMPTY or ON ERROR. It returns nil for NULL and ERROR.
func (b *Binder) fallback(on *pgquery.JsonBehavior, t sqltype.Type) (value planner.Expr, err error) {
	switch kind := behavior(on); {
	case kind == "EMPTY OBJECT", kind == "EMPTY ARRAY" && t.ID() == arrow.LIST:
		value = typecheck.UntypedString("{}")
	case kind == "EMPTY ARRAY":
		value = typecheck.UntypedString("[]")
	case kind != "DEFAULT":
		return nil, nil
	default:
		if value, err = b.operands.Expr(on.Expr); err != nil {
			return nil, err
		}
	}
	return b.types.ExplicitCast(b.At(value, on.Location), t, on.Location)
}

// arrayOf converts the text of a JSON array to a SQL array, as the field of a record.
func (b *Binder) arrayOf(text planner.Expr, t sqltype.Type, orNull bool, location int32) (planner.Expr, error) {
	const name = "value"
	array := b.types.Cast(planner.LetValue(0, text), catalog.JSONB, location)
	object, err := b.types.Call("jsonb_build_object", []planner.Expr{textLiteral(name), array}, location)
	if err != nil {
		return nil, err
	}
	base := &planner.Literal{DataType: arrow.StructOf(arrow.Field{Name: name, Type: b.types.Decimals.Declared(t).DataType, Nullable: true})}
	row, err := b.types.CallInternal("jsonb_populate_record", []planner.Expr{base, object, b.types.Zone()}, location)
	if err != nil {
		return nil, err
	}
	if orNull {
		row = planner.OrNull(row)
	}
	value := planner.Let([]planner.Expr{text}, typecheck.Field(row, 0))
	if sqltype.RoundsSeconds(t.DataType, t.Declared) {
		value = typecheck.SecondsOf(t.DataType, t.Declared).Round(value)
	}
	return value, nil
}

func textLiteral(s string) planner.Expr { return &planner.Literal{Value: s, DataType: catalog.Text} }

func intLiteral(n int) planner.Expr {
	return &planner.Literal{Value: int64(n), DataType: catalog.Integer}
}
