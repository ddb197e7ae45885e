package typecheck

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// References converts between the names of catalog objects and the values of types such as regclass.
type References interface {
	// NameOf returns the text of a reference.
	NameOf(reference planner.Expr, location int32) (planner.Expr, error)
	// Named returns the reference of type dt that a text names.
	Named(text planner.Expr, dt arrow.DataType, location int32) (planner.Expr, error)
}

// Aliases has the rules of the alias types of package pgtypes.
type Aliases struct {
	// References is nil where no reference type can occur.
	References References

	types *Checker
}

// maxName is the length to which a cast to the type name truncates.
const maxName = 63

// Retype gives an expression another type of the same representation.
func (a *Aliases) Retype(e planner.Expr, dt arrow.DataType) planner.Expr {
	location := a.types.report.LocationOf(e)
	switch l, literal := e.(*planner.Literal); {
	case sqltype.SameAlias(e.Type(), dt):
		return e
	case literal:
		return a.types.report.At(&planner.Literal{Value: l.Value, DataType: dt}, location)
	}
	if same := relabeled(e, dt); same != nil {
		return a.types.report.At(same, location)
	}
	return a.types.report.At(&planner.Cast{Arg: e, DataType: dt}, location)
}

// Names replaces a reference, or the references in an array, by their text. It returns other expressions unchanged.
func (a *Aliases) Names(e planner.Expr) (planner.Expr, error) {
	if !pgtypes.IsReference(e.Type()) {
		return e, nil
	}
	location := a.types.report.LocationOf(e)
	return a.eachElement(e, location, func(e planner.Expr) (planner.Expr, error) { return a.References.NameOf(e, location) })
}

// AllNames applies Names to a copy of exprs.
func (a *Aliases) AllNames(exprs []planner.Expr) (_ []planner.Expr, err error) {
	exprs = slices.Clone(exprs)
	for i := 0; i < len(exprs) && err == nil; i++ {
		exprs[i], err = a.Names(exprs[i])
	}
	return exprs, err
}

// eachElement applies f to the innermost elements of an array, or to any other value.
func (a *Aliases) eachElement(e planner.Expr, location int32, f func(planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	if e.Type().ID() != arrow.LIST {
		return f(e)
	}
	body, err := a.eachElement(elementOf(e), location, f)
	if err != nil {
		return nil, err
	}
	return a.types.build.FoldConstant(a.types.report.At(mapElements(e, body), location))
}

// leaving prepares a value of an alias type for its conversion to the ordinary type dt.
func (a *Aliases) leaving(e planner.Expr, dt arrow.DataType) (planner.Expr, error) {
	leaf, _ := coltype.Leaf(dt)
	switch from := e.Type(); {
	case pgtypes.IsVector(from) && sqltype.IsText(dt):
		return a.types.Call("array_to_string", []planner.Expr{e, UntypedString(" ")}, a.types.report.LocationOf(e))
	case pgtypes.IsCharacter(from) && from.ID() == arrow.LIST && sqltype.IsText(dt):
		return Padded(e), nil
	case pgtypes.IsCharacter(from) && !pgtypes.IsCharacter(dt):
	case !pgtypes.IsReference(from) || pgtypes.IsReference(dt):
		return e, nil
	case sqltype.IsText(leaf):
		return a.Names(e)
	}
	return a.Retype(e, pgtypes.Plain(e.Type())), nil
}

// cast is ExplicitCast if one of the two types is an alias type.
func (a *Aliases) cast(e planner.Expr, t sqltype.Type, location int32) (_ planner.Expr, err error) {
	from, dt := e.Type(), t.DataType
	leaf, _ := coltype.Leaf(dt)
	fromLeaf, _ := coltype.Leaf(from)
	textual := IsUntyped(e) || sqltype.IsText(fromLeaf)
	switch {
	case sqltype.SameAlias(from, dt) && arrow.TypeEqual(from, dt):
		return e, nil
	case IsUntypedParam(e) && !pgtypes.IsReference(dt):
		return a.types.Convert(e, dt)
	case pgtypes.IsReference(dt) && textual:
		return a.named(e, dt, location)
	case pgtypes.IsVector(dt) && textual && from.ID() != arrow.LIST:
		return a.vectorOf(e, dt, location)
	case pgtypes.IsAlias(dt) && sqltype.IsInteger(leaf) && !textual && !sqltype.IsInteger(fromLeaf),
		leaf == pgtypes.Char && !textual:
		return nil, a.types.report.ErrorAt(sqlstate.CannotCoerce, location, "type %s cannot be cast to %s", sqltype.AliasName(from), sqltype.AliasName(dt))
	case leaf == pgtypes.Name:
		t.MaxLength = maxName
	case leaf == pgtypes.Char:
		t.MaxLength = 1
	}
	t.DataType = pgtypes.Plain(dt)
	if e, err = a.leaving(e, t.DataType); err != nil {
		return nil, err
	}
	if e, err = a.types.ExplicitCast(a.Retype(e, pgtypes.Plain(e.Type())), t, location); err != nil {
		return nil, err
	}
	_, dims := coltype.Leaf(e.Type())
	switch {
	case pgtypes.IsVector(dt) && dims != 1:
		return nil, a.types.report.ErrorAt(sqlstate.CannotCoerce, location, "a value of type %s has one dimension", sqltype.AliasName(dt))
	case pgtypes.IsVector(dt):
		return a.Retype(e, dt), nil
	case !pgtypes.FromZero(from) || dims == 0:
	case leaf.ID() == arrow.INT16:
		return a.Retype(e, pgtypes.Int2FromZero), nil
	case leaf == pgtypes.OID:
		return a.Retype(e, pgtypes.OIDsFromZero), nil
	}
	if pgtypes.IsAlias(dt) {
		e = a.Retype(e, coltype.ArrayOf(leaf, dims))
	}
	return e, nil
}

// named finds the objects that a text, or an array of texts, names.
func (a *Aliases) named(e planner.Expr, dt arrow.DataType, location int32) (planner.Expr, error) {
	leaf, dims := coltype.Leaf(dt)
	e, err := a.types.ExplicitCast(e, sqltype.Type{DataType: coltype.ArrayOf(catalog.Text, dims)}, location)
	if err != nil {
		return nil, err
	}
	return a.eachElement(e, location, func(e planner.Expr) (planner.Expr, error) { return a.References.Named(e, leaf, location) })
}

// vectorOf reads the text of a vector.
func (a *Aliases) vectorOf(e planner.Expr, dt arrow.DataType, location int32) (planner.Expr, error) {
	e, err := a.types.Call("string_to_array", []planner.Expr{e, UntypedString(" ")}, location)
	if err != nil {
		return nil, err
	}
	return a.cast(e, sqltype.Type{DataType: dt}, location)
}

// prefersNames reports whether a call takes its object references as names. That holds if the call fails with their
// oids, or converts them to text or JSON.
func prefersNames(args []planner.Expr, result arrow.DataType, failure error) bool {
	if !slices.ContainsFunc(args, func(e planner.Expr) bool { return pgtypes.IsReference(e.Type()) }) {
		return false
	}
	return failure != nil || coltype.IsUTF8(result)
}

// resultType decides whether the result of a function has the alias type of its arguments.
func resultType(function string, dt arrow.DataType, args []planner.Expr) arrow.DataType {
	dt = characterResult(function, dt, args)
	if choosesArgument(function) {
		if i := slices.IndexFunc(args, func(e planner.Expr) bool { return !sqltype.SameAlias(e.Type(), args[0].Type()) }); i >= 0 {
			return pgtypes.Plain(dt)
		}
		if pgtypes.IsAlias(args[0].Type()) {
			return args[0].Type()
		}
	}
	switch {
	case !pgtypes.IsAlias(dt):
		return cmp.Or(listOfSameAlias(dt, args), dt)
	case pgtypes.FromZero(dt):
		return arrow.ListOf(coltype.Parts(dt)[0])
	case function != "nullif" && !slices.ContainsFunc(args, func(e planner.Expr) bool { return e.Type().ID() == arrow.LIST }):
		return pgtypes.Plain(dt)
	}
	return dt
}

// listOfSameAlias returns the type of an array that is made of an array of identifiers and of more
// such values. It returns nil for other results.
func listOfSameAlias(dt arrow.DataType, args []planner.Expr) arrow.DataType {
	leaf, dims := coltype.Leaf(dt)
	at := slices.IndexFunc(args, func(e planner.Expr) bool { return e.Type().ID() == arrow.LIST })
	if dims == 0 || leaf.ID() != arrow.INT64 || at < 0 {
		return nil
	}
	alias, _ := coltype.Leaf(args[at].Type())
	if alias.ID() != arrow.INT64 || !pgtypes.IsAlias(alias) {
		return nil
	}
	return coltype.ArrayOf(alias, dims)
}

// commonAlias turns "char" into text if a constant among exprs is longer. CHAR loses its length beside a constant.
func commonAlias(common arrow.DataType, exprs []planner.Expr) arrow.DataType {
	common = characterResult("", common, exprs)
	if common == pgtypes.Char && slices.ContainsFunc(exprs, func(e planner.Expr) bool { text, _ := constantText(e); return len(text) > 1 }) {
		return catalog.Text
	}
	return common
}

// FromZero binds a function on an array whose subscripts begin at 0. It returns nil if the function
// neither takes nor returns subscripts. call binds a function on ordinary arrays.
func (a *Aliases) FromZero(name string, args []planner.Expr, location int32, call func(string, []planner.Expr, int32) (planner.Expr, error)) (_ planner.Expr, err error) {
	if len(args) == 0 || !pgtypes.FromZero(args[0].Type()) ||
		!slices.Contains(strings.Fields("array_lower array_upper array_dims array_position array_positions generate_subscripts"), name) {
		return nil, nil
	}
	args = slices.Clone(args)
	args[0] = a.Retype(args[0], arrow.ListOf(coltype.Parts(args[0].Type())[0]))
	if name == "array_dims" {
		return nil, a.types.report.Unsupported(location, "array_dims of a vector").WithHint("Use array_lower and array_upper.")
	}
	if name == "array_position" && len(args) == 3 {
		args[2], err = a.Shift(args[2], 1)
		if err != nil {
			return nil, err
		}
	}
	subscripts, err := call(name, args, location)
	if err != nil {
		return nil, err
	}
	return a.eachElement(subscripts, location, func(e planner.Expr) (planner.Expr, error) { return a.Shift(e, -1) })
}

// Shift adds a number to a subscript.
func (a *Aliases) Shift(subscript planner.Expr, by int) (planner.Expr, error) {
	return a.types.Operators.Arithmetic("+", subscript, IntegerLiteral(by), a.types.report.LocationOf(subscript))
}
