package typecheck

import (
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/compat"
	"skein/internal/exec/scalar"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// DuckDB has DuckDB's rules for the types of constants, and its implicit casts. Each method leaves its arguments
// unchanged unless the text follows semantics.DuckDBExpressions.
type DuckDB struct {
	// RoundsProduct says that a product of decimals has fewer places than its factors together. DuckDB never rounds one.
	RoundsProduct bool

	types *Checker
	// exponents has the decimal constants that were written with an exponent, or computed from such constants.
	exponents map[planner.Expr]bool
	floats    map[planner.Expr]bool // see NoteFloatCast
}

// TextNumber is the type through which a text becomes an exact number without being rounded to an integer.
var TextNumber = catalog.Decimal(catalog.MaxDecimalPrecision, 18)

// roundedProductScale is the scale of a rounded product of wide decimals.
const roundedProductScale = 22

// largestRealInteger is the integer up to which REAL holds all integers.
const largestRealInteger = 1 << 24

// mayApply is the cheap test that precedes the search for a rule. It does not make a definition store the behavior.
func (d *DuckDB) mayApply() bool { return d.types.report.Semantics.Has(semantics.DuckDBExpressions) }

func (d *DuckDB) applies() bool { return d.types.report.FollowsDuckDB() }

// LongConstant returns the double of a fraction that has too many digits for a decimal, or nil.
func (d *DuckDB) LongConstant(text string) planner.Expr {
	value, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64)
	if err != nil || !strings.Contains(text, ".") || !d.applies() {
		return nil
	}
	return &planner.Literal{Value: value, DataType: catalog.Double}
}

// NoteConstant records a decimal constant if its text has an exponent.
func (d *DuckDB) NoteConstant(l *planner.Literal, text string) {
	if d.mayApply() && sqltype.IsDecimal(l.DataType) && strings.ContainsAny(text, "eE") {
		d.exponents[l] = true
	}
}

// hasExponent reports whether two operands are exact numbers, of which one is a constant with an exponent.
func (d *DuckDB) hasExponent(left, right planner.Expr) bool {
	return (d.exponents[left] || d.exponents[right]) && isExact(left.Type()) && isExact(right.Type())
}

// scientific is arithmetic for such operands. The result is a decimal, unless that would overflow or lose the value.
func (d *DuckDB) scientific(op string, left, right planner.Expr, location int32) (planner.Expr, error) {
	c := d.types
	e, err := c.Operators.arithmetic(op, left, right, location)
	needsDouble := sqlstate.CodeOf(err) == sqlstate.NumericOutOfRange
	if err == nil && sqltype.IsDecimal(e.Type()) {
		_, leftConstant := left.(*planner.Literal)
		_, rightConstant := right.(*planner.Literal)
		_, folded := e.(*planner.Literal)
		overflows := leftConstant && rightConstant && !folded && op != "/" && op != "%"
		needsDouble = overflows || op == "*" && d.losesPlaces(e, left, right)
		d.exponents[e] = folded
	}
	if !needsDouble || !d.applies() {
		return e, err
	}
	if left, err = c.Convert(left, catalog.Double); err != nil {
		return nil, err
	}
	return c.Operators.arithmetic(op, left, right, location)
}

// losesPlaces reports whether no decimal has the places of a product, or its type lacks even those of a constant factor.
func (d *DuckDB) losesPlaces(product, left, right planner.Expr) bool {
	scale := int(sqltype.AsDecimal(product.Type()).Scale)
	l, r := d.types.Decimals.NeededPlaces(left), d.types.Decimals.NeededPlaces(right)
	return l+r > catalog.MaxDecimalPrecision || d.exponents[left] && l > scale || d.exponents[right] && r > scale
}

// common is sqltype.Common for a comparison of lists or structs, except that REAL stays REAL beside integers and decimals.
func (d *DuckDB) common(a, b arrow.DataType) (arrow.DataType, bool) {
	own, ok := sqltype.Common(a, b)
	if ok && d.mayApply() {
		if real, _ := commonKeepingReal(a, b); !arrow.TypeEqual(real, own) && d.applies() {
			return real, true
		}
	}
	return own, ok
}

func commonKeepingReal(a, b arrow.DataType) (arrow.DataType, bool) {
	switch {
	case a.ID() == arrow.FLOAT32 && isExactNumber(b), b.ID() == arrow.FLOAT32 && isExactNumber(a):
		return catalog.Real, true
	case coltype.IsNested(a) && !arrow.TypeEqual(a, b):
		return coltype.CommonParts(a, b, commonKeepingReal)
	}
	return sqltype.Common(a, b)
}

// compared converts one operand of a comparison for the other one.
func (d *DuckDB) compared(e, other planner.Expr, location int32) (planner.Expr, error) {
	if !d.mayApply() {
		return e, nil
	}
	if isRealInteger(e) && other.Type().ID() == arrow.FLOAT32 {
		return e, nil
	}
	to := comparedType(e.Type(), other.Type())
	if d.floats[e] && other.Type().ID() == arrow.FLOAT32 {
		to = catalog.Real
	}
	if to == nil || !d.applies() {
		return e, nil
	}
	if coltype.IsJSON(e.Type()) { // A JSON string loses its quotes, unless it is compared as text.
		text, err := d.types.Convert(e, catalog.Text)
		if err == nil && !sqltype.IsText(to) && !d.types.Shapes.IsVariant(e) {
			text, err = d.types.Call("json_extract_string", []planner.Expr{text, UntypedString("$")}, location)
		}
		if e = text; err != nil {
			return nil, err
		}
	}
	return d.types.ExplicitCast(e, sqltype.Type{DataType: to}, location)
}

// isRealInteger reports whether e is an integer constant that compares alike as REAL and as DOUBLE PRECISION.
func isRealInteger(e planner.Expr) bool {
	l, ok := e.(*planner.Literal)
	if !ok || !sqltype.IsInteger(l.DataType) {
		return false
	}
	n, _ := l.Value.(int64)
	return -largestRealInteger <= n && n <= largestRealInteger
}

// comparedType returns the type to which a value is cast for a comparison with another type, or nil.
func comparedType(from, other arrow.DataType) arrow.DataType {
	isTextual := sqltype.IsText(from) || coltype.IsJSON(from)
	switch {
	case isExactNumber(from) && other.ID() == arrow.FLOAT32:
		return catalog.Real
	case from.ID() == arrow.BOOL && sqltype.IsNumber(other):
		return catalog.Integer
	case from == catalog.JSON && (other == catalog.JSON || sqltype.IsText(other)), coltype.IsEnum(from) && sqltype.IsText(other):
		return catalog.Text
	case !isTextual:
		return nil
	case isExact(other):
		if own, wide := sqltype.AsDecimal(other), sqltype.AsDecimal(TextNumber); own.Scale > wide.Scale {
			return catalog.Decimal(catalog.MaxDecimalPrecision, int(own.Scale))
		}
		return TextNumber
	case sqltype.IsNumber(other), other.ID() == arrow.BOOL:
		return other
	}
	switch t, _ := other.(*arrow.TimestampType); other.ID() {
	case arrow.TIMESTAMP:
		return withUnit(t, max(t.Unit, arrow.Microsecond))
	case arrow.DATE32, arrow.TIME64, arrow.INTERVAL_MONTH_DAY_NANO, catalog.UUID.ID():
		if !coltype.IsUTF8(other) && !coltype.IsEnum(other) {
			return other
		}
	}
	return nil
}

// WrittenString returns the text of a string constant that has no type yet, and "" for other expressions.
func WrittenString(e planner.Expr) string {
	if u, ok := e.(*untyped); ok {
		return u.text
	}
	return ""
}

// numberBeside reads a string such as '1.5' as a decimal if the other operand is an integer. It returns e otherwise.
func (d *DuckDB) numberBeside(e planner.Expr, other arrow.DataType) planner.Expr {
	u, ok := e.(*untyped)
	if !ok || !d.mayApply() || !sqltype.IsInteger(other) || !strings.ContainsAny(u.text, ".eE") {
		return e
	}
	if l, ok := sqltype.ExactDecimal(u.text); ok && d.applies() {
		return d.types.report.At(l, d.types.report.LocationOf(e))
	}
	return e
}

// InferOrText is Checker.Infer, except that a string which is no value of the type stays text, as 'Total' does below a
// column of years in a UNION.
func (d *DuckDB) InferOrText(e planner.Expr, dt arrow.DataType) (planner.Expr, error) {
	typed, err := d.types.Infer(e, dt)
	if err != nil && !e.Nullable() && !coltype.IsNested(dt) && d.applies() {
		return d.types.DefaultToText(e)
	}
	return typed, err
}

// arguments returns the arguments with which a call that has no overload resolves, or nil. Those have text in place
// of JSON, or integers in place of the bigints that follow the first argument.
func (d *DuckDB) arguments(args []planner.Expr, resolve func([]planner.Expr) (exec.Signature, error), location int32) []planner.Expr {
	if !d.mayApply() {
		return nil
	}
	cast, castsEnum := slices.Clone(args), false
	for i, e := range args {
		if d.types.Shapes.IsVariant(e) {
			var err error
			cast[i], err = d.types.Shapes.Unquoted(e)
			if err != nil {
				return nil
			}
		} else if _, isEnum := e.Type().(*coltype.EnumType); isEnum || e.Type() == catalog.JSON {
			castsEnum = castsEnum || isEnum
			cast[i] = d.types.Cast(e, catalog.Text, location)
		} else if i > 0 && e.Type().ID() == arrow.INT64 {
			cast[i] = d.types.Cast(e, catalog.Integer, location)
		}
	}
	if slices.Equal(cast, args) {
		return nil
	}
	signature, err := resolve(cast)
	if isShift := signature.Name == "<<" || signature.Name == ">>"; err != nil || isShift || !d.applies() { // A shift of an integer would lose bits.
		return nil
	}
	if castsEnum && !d.types.report.FollowsVersion(compat.Functions7) {
		return nil
	}
	return cast
}

// NoteFloatCast records the result of a cast to FLOAT, which has 4 bytes in DuckDB. It is rounded for a comparison with a REAL.
func (d *DuckDB) NoteFloatCast(e planner.Expr) { d.floats[e] = true }

// Cast builds the casts between booleans and numbers that PostgreSQL lacks, and the cast of a text such as '2.0' to an
// integer. It returns nil for all others.
func (d *DuckDB) Cast(e planner.Expr, to sqltype.Type, location int32) (_ planner.Expr, err error) {
	c, from := d.types, e.Type()
	switch {
	case !d.mayApply():
	case IsUntyped(e):
		if number := d.numberBeside(e, to.DataType); number != e {
			return c.ExplicitCast(number, to, location)
		}
	case sqltype.IsText(from) && sqltype.IsInteger(to.DataType) && d.applies():
		return d.textToInteger(e, to, location)
	case exec.CanCast(from, to.DataType, true):
	case from.ID() == arrow.BOOL && sqltype.IsNumber(to.DataType) && d.applies():
		if e, err = c.Convert(e, catalog.Integer); err != nil {
			return nil, err
		}
		return c.ExplicitCast(e, to, location)
	case sqltype.IsNumber(from) && to.ID() == arrow.BOOL && d.applies():
		return c.Operators.Compare("<>", e, IntegerLiteral(0), location)
	}
	return nil, nil
}

// textToInteger tries a text as an integer and then as a decimal. The last alternative raises the error.
func (d *DuckDB) textToInteger(text planner.Expr, to sqltype.Type, location int32) (planner.Expr, error) {
	c, shared := d.types, d.types.Let()
	text = shared.Share(text, 3)
	plain, err := c.TryCast(text, to, location)
	if err != nil {
		return nil, err
	}
	rounded, err := c.TryCast(text, sqltype.Type{DataType: TextNumber}, location)
	if err == nil {
		rounded, err = c.TryCast(rounded, to, location)
	}
	if err != nil {
		return nil, err
	}
	e, err := c.Call("coalesce", []planner.Expr{plain, rounded, c.Cast(text, to.DataType, location)}, location)
	if err != nil {
		return nil, err
	}
	return shared.Around(e), nil
}

// implicit casts a value where DuckDB needs no explicit cast: in a condition, and in an assignment to a column.
// It returns e if there is no such cast.
func (d *DuckDB) implicit(e planner.Expr, to arrow.DataType) (planner.Expr, error) {
	location, target := d.types.report.LocationOf(e), sqltype.Type{DataType: to}
	if document, err := d.assignedJSON(e, to, location); document != nil || err != nil {
		return document, err
	}
	if cast, err := d.Cast(e, target, location); cast != nil || err != nil {
		return cast, err
	}
	if IsUntyped(e) || !d.mayApply() || !exec.CanCast(e.Type(), to, true) || !d.applies() {
		return e, nil
	}
	return d.types.ExplicitCast(e, target, location)
}

// branches converts the booleans among integers. In a set operation, it also converts other values among texts.
func (d *DuckDB) branches(what string, exprs []planner.Expr) (_ []planner.Expr, err error) {
	if !d.mayApply() {
		return exprs, nil
	}
	has := func(is func(arrow.DataType) bool) bool {
		return slices.ContainsFunc(exprs, func(e planner.Expr) bool { return is(e.Type()) })
	}
	asText := has(sqltype.IsText) && slices.Contains([]string{"UNION", "INTERSECT", "EXCEPT"}, what)
	hasInteger := has(sqltype.IsInteger)
	exprs = slices.Clone(exprs)
	for i := 0; i < len(exprs) && err == nil; i++ {
		switch dt := exprs[i].Type(); {
		case IsUntyped(exprs[i]):
		case hasInteger && dt.ID() == arrow.BOOL:
			exprs[i], err = d.implicit(exprs[i], catalog.Integer)
		case asText && !sqltype.IsText(dt) && !coltype.IsNested(dt):
			exprs[i], err = d.implicit(exprs[i], catalog.Text)
		}
	}
	return exprs, err
}

// smallProduct multiplies two decimals as doubles if no decimal has the places of their product, and both are made for
// small numbers. It returns nil for other decimals, and sets RoundsProduct if their product loses places.
func (d *DuckDB) smallProduct(left, right planner.Expr, product scalar.Digits, location int32) (planner.Expr, error) {
	c := d.types
	if !d.mayApply() {
		return nil, nil
	}
	l, r := c.Decimals.NeededPlaces(left), c.Decimals.NeededPlaces(right)
	isSmall := product.Room() == catalog.MaxDecimalPrecision || min(l, r) > roundedProductScale
	if !isSmall || l+r <= catalog.MaxDecimalPrecision || !d.applies() {
		rules := c.Decimals.Rules()
		places := c.Decimals.digitsOf(left).NeededPlaces(rules) + c.Decimals.digitsOf(right).NeededPlaces(rules)
		d.RoundsProduct = d.RoundsProduct || places > int(sqltype.AsDecimal(product.Type()).Scale)
		return nil, nil
	}
	left, err := c.Convert(left, catalog.Double)
	if err != nil {
		return nil, err
	}
	return c.Operators.Arithmetic("*", left, right, location)
}
