package typecheck

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// VARCHAR and CHAR(n) are alias types of text. A value of CHAR(n) has no trailing spaces, so that keys, joins
// and groups ignore them without rules of their own. It is padded where PostgreSQL shows the padding.

// ValueType returns the type that the values of a column have in expressions.
func ValueType(c *catalog.Column) arrow.DataType {
	_, dims := coltype.Leaf(c.Type)
	if c.Declared.OID {
		return coltype.ArrayOf(pgtypes.OID, dims)
	}
	switch c.TextKind() {
	case catalog.Char:
		return coltype.ArrayOf(pgtypes.Character(PaddedLength(c)), dims)
	case catalog.Varchar:
		return coltype.ArrayOf(pgtypes.Varchar, dims)
	}
	return c.Type
}

// PaddedLength returns the length to which readers pad a column of CHAR, or 0.
func PaddedLength(c *catalog.Column) int {
	return cmp.Or(c.MaxLength, max(arrowtype.TextOf(c.ArrowType).Padding, 0))
}

// MayBePadded reports whether a VARCHAR(n) may have been declared as CHAR(n), in release 0.4 or over Flight.
// Its trailing spaces are then padding.
func MayBePadded(c *catalog.Column) bool {
	return c.MaxLength > 0 && c.Declared.Text == "" && c.Domain == nil && sqltype.IsText(c.Type)
}

// WithoutPadding trims a value of full length from a column that MayBePadded, if it is combined with a CHAR of its length.
// It returns other values unchanged.
func WithoutPadding(e planner.Expr, own Traits, other arrow.DataType) planner.Expr {
	if length, _ := pgtypes.CharacterLength(other); own.MayBePadded && own.Length == length && e.Type() == pgtypes.Varchar {
		actual := &planner.Call{Func: "length", Args: []planner.Expr{e}, DataType: catalog.Integer, Null: e.Nullable()}
		isFull := &planner.Call{Func: "=", Args: []planner.Expr{actual, IntegerLiteral(length)}, DataType: catalog.Boolean, Null: e.Nullable()}
		return &planner.Case{Whens: []planner.When{{Cond: isFull, Then: withoutTrailingSpaces(e)}}, Else: e, DataType: e.Type()}
	}
	return e
}

// IsVarchar reports whether dt is VARCHAR or an array of it.
func IsVarchar(dt arrow.DataType) bool {
	leaf, _ := coltype.Leaf(dt)
	return leaf == pgtypes.Varchar
}

// relabeled returns a copy of e with a different character type, or nil if only a cast can change the type. Unlike a
// cast, the copy equals e, so it matches the same indexes and groups.
func relabeled(e planner.Expr, dt arrow.DataType) planner.Expr {
	character := func(dt arrow.DataType) bool {
		leaf, _ := coltype.Leaf(dt)
		return leaf == pgtypes.Varchar || pgtypes.IsCharacter(leaf) || sqltype.IsText(leaf) && !pgtypes.IsAlias(leaf)
	}
	if !character(e.Type()) || !character(dt) {
		return nil
	}
	switch x := e.(type) {
	case *planner.Column:
		return &planner.Column{Index: x.Index, Name: x.Name, DataType: dt, Null: x.Null}
	case *planner.Call:
		return &planner.Call{Func: x.Func, Args: x.Args, DataType: dt, Null: x.Null}
	case *planner.Case:
		return &planner.Case{Whens: x.Whens, Else: x.Else, DataType: dt}
	case *planner.Cast:
		cast := *x
		cast.DataType = dt
		return &cast
	case *planner.Param:
		return &planner.Param{Ordinal: x.Ordinal, DataType: dt}
	}
	return nil
}

// withoutTrailingSpaces trims a text, or the elements of an array.
func withoutTrailingSpaces(e planner.Expr) planner.Expr {
	if e.Type().ID() == arrow.LIST {
		return mapElements(e, withoutTrailingSpaces(elementOf(e)))
	}
	return &planner.Call{Func: "rtrim", Args: []planner.Expr{e}, DataType: catalog.Text, Null: e.Nullable()}
}

// Fitted adjusts a value of a column's type to the column's declaration. It returns nil if the value is stored
// unchanged.
func Fitted(e planner.Expr, c *catalog.Column) planner.Expr {
	leaf, _ := coltype.Leaf(c.Type)
	if t, ok := leaf.(*arrow.TimestampType); ok && c.Declared.Precise && c.Declared.Digits < unitPlaces(t) || sqltype.RoundsSeconds(c.Type, c.Declared) {
		return roundElements(e, c.Declared.Digits)
	}
	if c.Declared.OID {
		return unsigned(e)
	}
	if c.Declared.Text != catalog.Char || pgtypes.IsCharacter(e.Type()) {
		return nil
	}
	return withoutTrailingSpaces(e)
}

// asCharacter converts a text, or an array of texts, to CHAR of a length that is not enforced.
func (a *Aliases) asCharacter(e planner.Expr, length int) (_ planner.Expr, err error) {
	if _, constant := e.(*planner.Literal); !pgtypes.IsCharacter(e.Type()) {
		if e = a.types.report.At(withoutTrailingSpaces(e), a.types.report.LocationOf(e)); constant {
			if e, err = a.types.build.FoldConstant(e); err != nil {
				return nil, err
			}
		}
	}
	_, dims := coltype.Leaf(e.Type())
	return a.Retype(e, coltype.ArrayOf(pgtypes.Character(length), dims)), nil
}

// assign is Assign for a column of CHAR.
func (a *Aliases) assign(e planner.Expr, column *catalog.Column) (_ planner.Expr, err error) {
	if !pgtypes.IsCharacter(e.Type()) || !arrow.TypeEqual(e.Type(), column.Type) {
		if e, err = a.types.Assign(e, &catalog.Column{Name: column.Name, Type: column.Type}); err != nil {
			return nil, err
		}
	}
	if e, err = a.asCharacter(e, 0); err != nil {
		return nil, err
	}
	return a.Retype(e, column.Type), nil
}

// castToCharacters is ExplicitCast to VARCHAR or CHAR. Under Skein's rules, CHAR means VARCHAR.
func (a *Aliases) castToCharacters(e planner.Expr, t sqltype.Type, location int32) (planner.Expr, error) {
	padded := t.Declared.Text == catalog.Char && a.types.report.Semantics.Has(semantics.PaddedCasts)
	if own := a.types.Traits.Of(e); !padded && e.Type() == pgtypes.Varchar && sqltype.IsText(t.DataType) && own.Text == catalog.Varchar && own.Length > 0 && own.Length == t.MaxLength {
		return e, nil // It has that type already.
	}
	t.DataType, t.Declared = pgtypes.Plain(t.DataType), catalog.Declared{}
	e, err := a.types.ExplicitCast(e, t, location)
	switch {
	case err != nil:
		return nil, err
	case padded:
		return a.asCharacter(e, t.MaxLength)
	}
	_, dims := coltype.Leaf(e.Type())
	return a.Retype(e, coltype.ArrayOf(pgtypes.Varchar, dims)), nil
}

// comparedCharacters trims a VARCHAR that is compared with a CHAR. As in PostgreSQL, a TEXT keeps its spaces.
func (a *Aliases) comparedCharacters(left, right planner.Expr) (_, _ planner.Expr, err error) {
	switch {
	case pgtypes.IsCharacter(left.Type()) && IsVarchar(right.Type()):
		right, err = a.asCharacter(right, 0)
	case pgtypes.IsCharacter(right.Type()) && IsVarchar(left.Type()):
		left, err = a.asCharacter(left, 0)
	}
	return left, right, err
}

// MatchedWith trims a text that a set operation compares with a CHAR on its left side, whose type is left.
// It returns other values unchanged.
func (a *Aliases) MatchedWith(e planner.Expr, left arrow.DataType) (planner.Expr, error) {
	if !pgtypes.IsCharacter(left) || pgtypes.IsCharacter(e.Type()) || !arrow.TypeEqual(e.Type(), left) {
		return e, nil
	}
	return a.asCharacter(e, 0)
}

// IsPadded reports whether a type is CHAR(n), or has elements or fields that are.
func IsPadded(dt arrow.DataType) bool {
	length, _ := pgtypes.CharacterLength(dt)
	return length > 0 || slices.ContainsFunc(coltype.Parts(dt), IsPadded)
}

// Padded returns a value in which each CHAR(n) is a text of n characters. It returns other values unchanged.
func Padded(e planner.Expr) planner.Expr {
	dt := e.Type()
	switch {
	case !IsPadded(dt):
		return e
	case dt.ID() == arrow.LIST:
		return mapElements(e, Padded(elementOf(e)))
	case dt.ID() == arrow.STRUCT:
		value, fields, row := planner.LetValue(0, e), dt.(*arrow.StructType).Fields(), &planner.Call{Func: "row"}
		for i := range fields {
			row.Args = append(row.Args, Padded(Field(value, i)))
			fields[i].Type = row.Args[i].Type()
		}
		row.DataType = arrow.StructOf(fields...)
		return planner.Let([]planner.Expr{e}, NullWith(row, value))
	}
	if planner.IsVolatile(e) {
		return planner.Let([]planner.Expr{e}, Padded(planner.LetValue(0, e)))
	}
	length, _ := pgtypes.CharacterLength(dt)
	own := &planner.Call{Func: "length", Args: []planner.Expr{e}, DataType: catalog.Integer, Null: e.Nullable()}
	width := &planner.Call{Func: "greatest", Args: []planner.Expr{own, IntegerLiteral(length)}, DataType: catalog.Integer} // rpad would truncate a longer text.
	space := &planner.Literal{Value: " ", DataType: catalog.Text}
	return &planner.Call{Func: "rpad", Args: []planner.Expr{e, width, space}, DataType: catalog.Text, Null: e.Nullable()}
}

// PaddedResult is like Padded for a result column. The padding call keeps the type CHAR(n), from which planner.Origins
// recognizes that it passes a column through.
func PaddedResult(e planner.Expr) planner.Expr {
	padded := Padded(e)
	if padded == e || !pgtypes.IsCharacter(e.Type()) {
		return padded
	}
	return cmp.Or(relabeled(padded, e.Type()), padded)
}

// PaddedForPattern is Padded for the text that a pattern of LIKE is matched with. A constant that ends
// in % and cannot match a space needs no padding, so scans can still use it.
func PaddedForPattern(text, pattern planner.Expr) planner.Expr {
	if p, _ := constantText(pattern); strings.HasSuffix(p, "%") && !strings.ContainsAny(p, ` _\`) {
		return text
	}
	return Padded(text)
}

// seePadding are the functions whose first argument is padded.
var seePadding = []string{"like", "not like", "ilike", "not ilike", "~", "!~", "~*", "!~*", "octet_length", "array_to_string"}

// paddedArguments pads the arguments of the functions that see the padding of CHAR(n) in PostgreSQL.
// It returns nil if it changes none.
func paddedArguments(function string, result arrow.DataType, args []planner.Expr) []planner.Expr {
	first := slices.IndexFunc(args, func(e planner.Expr) bool { return IsPadded(e.Type()) })
	if first < 0 {
		return nil
	}
	args = slices.Clone(args)
	switch {
	case coltype.IsJSON(result) && (!coltype.IsJSON(args[0].Type()) || strings.Contains(function, "build")):
		for i := range args {
			args[i] = Padded(args[i])
		}
	case first == 0 && slices.Contains(seePadding, function):
		args[0] = Padded(args[0])
	default:
		return nil
	}
	return args
}

// characterResult returns the type of a function's result that has the type CHAR(n) of one argument. The length
// holds only if no other argument can supply the text.
func characterResult(function string, dt arrow.DataType, args []planner.Expr) arrow.DataType {
	leaf, dims := coltype.Leaf(dt)
	if pgtypes.IsCharacter(dt) && function != "nullif" && slices.ContainsFunc(args, func(e planner.Expr) bool {
		own, _ := coltype.Leaf(e.Type())
		return isText(e) && own != leaf
	}) {
		return coltype.ArrayOf(pgtypes.Character(0), dims)
	}
	return dt
}

// isText reports whether e is, or may become, a text other than the constant NULL.
func isText(e planner.Expr) bool {
	if u, ok := e.(*untyped); ok {
		return !u.null
	}
	leaf, _ := coltype.Leaf(e.Type())
	return sqltype.IsText(leaf)
}
