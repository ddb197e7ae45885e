package typecheck

import (
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// Unify converts expressions to their common type. what names the construct in errors.
func (c *Checker) Unify(what string, exprs []planner.Expr) ([]planner.Expr, arrow.DataType, error) {
	return c.unify(what, exprs, func(common arrow.DataType) arrow.DataType { return common })
}

// unify is Unify with a function that may replace the common type of the typed expressions.
func (c *Checker) unify(what string, exprs []planner.Expr, adjust func(arrow.DataType) arrow.DataType) ([]planner.Expr, arrow.DataType, error) {
	var common arrow.DataType
	if err := c.Constructors.checkStructLiterals(what, exprs); err != nil {
		return nil, nil, err
	}
	exprs, err := c.DuckDB.branches(what, c.Constructors.retypeRows(c.FileTimes.amongTexts(exprs)...))
	if err == nil {
		exprs, err = c.Shapes.commonLists(exprs)
	}
	if err == nil {
		exprs, err = c.Shapes.variantsAmongNumbers(exprs)
	}
	if err != nil {
		return nil, nil, err
	}
	decimals := anyDecimal(exprs)
	for _, e := range exprs {
		if IsUntyped(e) {
			continue
		}
		dt := e.Type()
		if l, ok := e.(*planner.Literal); ok && sqltype.IsInteger(dt) && (common != nil && sqltype.IsDecimal(common) || decimals) {
			dt = sqltype.MinimalDecimal(l).DataType
		}
		if common == nil {
			common = dt
			continue
		}
		joined, ok := sqltype.Common(common, dt)
		if !ok {
			return nil, nil, c.report.ErrorAt(sqlstate.DatatypeMismatch, c.report.LocationOf(e), "%s types %s cannot be matched", what, sqltype.JoinNames(common, dt))
		}
		common = joined
	}
	common = c.commonWithStrings(c.commonBeyondNanoseconds(adjust(c.Decimals.commonType(exprs, common)), exprs), exprs)
	common = commonAlias(c.DuckDB.withExponents(common, exprs), exprs)
	c.Constructors.noteCommon(common, exprs)
	widens := common.ID() == arrow.FLOAT64 && c.reals.commonIsReal(exprs)
	if widens && c.Decimals.Rules() == catalog.PostgreSQLNumerics {
		common, widens = catalog.Real, false
	}
	out := make([]planner.Expr, len(exprs))
	for i, e := range exprs {
		out[i], err = c.convertExactly(e, common)
		if err != nil {
			return nil, nil, err
		}
		out[i] = c.Aliases.Retype(out[i], common)
	}
	if widens {
		c.reals.mark(out...)
	}
	return out, common, nil
}

func anyDecimal(exprs []planner.Expr) bool {
	for _, e := range exprs {
		if !IsUntyped(e) && sqltype.IsDecimalOrNumeric(e.Type()) {
			return true
		}
	}
	return false
}

// Convert converts e to dt. The caller checks that the conversion is allowed.
func (c *Checker) Convert(e planner.Expr, dt arrow.DataType) (planner.Expr, error) {
	if u, ok := e.(*untyped); ok {
		settled, err := c.settle(u, dt)
		if err != nil {
			return nil, err
		}
		e = settled
	}
	if pgtypes.IsAlias(e.Type()) && dt.ID() != arrow.NULL {
		var err error
		if e, err = c.Aliases.leaving(e, dt); err != nil {
			return nil, err
		}
	}
	if arrow.TypeEqual(e.Type(), dt) || dt.ID() == arrow.NULL {
		return e, nil
	}
	if fitted, err := c.Shapes.fit(e, dt); fitted != nil || err != nil {
		return fitted, err
	}
	location := c.report.LocationOf(e)
	if printsDigits(dt) && c.reals.widened(e) {
		narrowed, err := c.narrowed(e)
		if err != nil {
			return nil, err
		}
		e = narrowed
	}
	if l, ok := e.(*planner.Literal); ok {
		if same, ok := sqltype.ConvertExact(l, dt); ok {
			return c.report.At(same, location), nil
		}
	}
	cast := c.Cast(e, dt, location)
	if _, ok := e.(*planner.Literal); ok {
		return c.build.Fold(cast)
	}
	return cast, nil
}

// Assign converts e to the type of a column by an assignment cast.
func (c *Checker) Assign(e planner.Expr, column *catalog.Column) (planner.Expr, error) {
	if column.Declared.OID {
		return c.assignOID(e, column)
	}
	if column.Declared.Text == catalog.Char {
		return c.Aliases.assign(e, column)
	}
	e = c.Constructors.retypeRow(e, column.Type)
	c.Params.noteAssignment(e, column.Type)
	c.LostNames.check(e, column)
	e, err := c.Shapes.assigned(e, column)
	if err != nil {
		return nil, err
	}
	if IsUntyped(e) || !sqltype.Assignable(e.Type(), column.Type) {
		if e, err = c.DuckDB.implicit(e, column.Type); err != nil {
			return nil, err
		}
	}
	if !IsUntyped(e) && !sqltype.Assignable(e.Type(), column.Type) {
		return nil, c.report.ErrorAt(sqlstate.DatatypeMismatch, c.report.LocationOf(e),
			"column %q is of type %s but the expression is of type %s", column.Name, catalog.TypeName(column.Type), catalog.TypeName(e.Type())).
			WithHint("Cast the expression, as in CAST(... AS %s).", catalog.TypeName(column.Type))
	}
	e, err = c.Places.assigned(e, column)
	if err == nil {
		e, err = c.roundedTime(e, column.Type, column.Declared)
	}
	if err != nil {
		return nil, err
	}
	e, err = c.Convert(e, column.Type)
	if err != nil || column.MaxLength == 0 || !sqltype.IsText(column.Type) {
		return e, err
	}
	return c.withoutExcessSpaces(e, column.MaxLength), nil
}

// withoutExcessSpaces truncates a constant text to a length, if only spaces follow.
func (c *Checker) withoutExcessSpaces(e planner.Expr, length int) planner.Expr {
	text, _ := constantText(e)
	excess := utf8.RuneCountInString(text) - length
	if excess <= 0 || len(strings.TrimRight(text, " ")) > len(text)-excess {
		return e
	}
	return c.report.At(&planner.Literal{Value: text[:len(text)-excess], DataType: e.Type()}, c.report.LocationOf(e))
}

// ToBoolean checks that e is a condition. what names the clause in errors.
func (c *Checker) ToBoolean(e planner.Expr, what string) (_ planner.Expr, err error) {
	if sqltype.IsNumber(e.Type()) || sqltype.IsText(e.Type()) {
		if e, err = c.DuckDB.implicit(e, catalog.Boolean); err != nil {
			return nil, err
		}
	}
	if !IsUntyped(e) && e.Type().ID() != arrow.BOOL {
		return nil, c.report.ErrorAt(sqlstate.DatatypeMismatch, c.report.LocationOf(e),
			"the argument of %s must be of type boolean, not %s", what, catalog.TypeName(e.Type()))
	}
	return c.Convert(e, catalog.Boolean)
}

// ExplicitCast checks and builds CAST(e AS t).
func (c *Checker) ExplicitCast(e planner.Expr, t sqltype.Type, location int32) (planner.Expr, error) {
	if t.Declared.Text != "" {
		return c.Aliases.castToCharacters(e, t, location)
	}
	c.Params.noteUse(ParamMatched, e)
	if t.Unbounded || !arrow.IsDecimal(t.ID()) {
		c.Params.noteUse(ParamConverted, e)
	}
	if pgtypes.IsAlias(e.Type()) || pgtypes.IsAlias(t.DataType) {
		return c.Aliases.cast(e, t, location)
	}
	if fitted, err := c.Shapes.fit(e, t.DataType); err != nil {
		return nil, err
	} else if fitted != nil {
		e = fitted
	}
	plain := t.Unbounded
	if t = c.Decimals.castTarget(e, t); plain && !t.Unbounded {
		var err error
		if e, err = c.Places.cast(e, t.DataType); err != nil {
			return nil, err
		}
	}
	if t.ID() == arrow.LIST {
		return c.castToArray(c.Constructors.retypeRow(e, t.DataType), t, location)
	}
	dt := t.DataType
	if c.Constructors.rows[e] != nil && !pairsByPosition(e.Type(), dt) {
		e = c.Constructors.retypeRow(e, dt)
	}
	if t.IntervalField != "" {
		return c.castToIntervalFields(e, t, location)
	}
	if !IsUntyped(e) {
		if t.Unbounded {
			dt = sqltype.UnboundedNumeric(e)
		}
		if !arrow.TypeEqual(e.Type(), dt) && !exec.CanCast(e.Type(), dt, true) {
			return nil, c.report.ErrorAt(sqlstate.CannotCoerce, location, "type %s cannot be cast to %s", catalog.TypeName(e.Type()), catalog.TypeName(dt))
		}
	}
	if u, ok := e.(*untyped); ok && t.Unbounded && u.param == 0 && !u.null {
		if l, ok := sqltype.ParseDecimal(u.text); ok {
			return c.report.At(l, location), nil
		}
		if _, err := c.Places.cast(e, dt); err != nil {
			return nil, err
		}
	}
	converted, err := c.roundedForCast(e, dt, t.Declared)
	if err == nil {
		converted, err = c.Convert(converted, dt)
	}
	if err != nil {
		return nil, err
	}
	if own := c.Traits.Of(converted); t.MaxLength > 0 && (own.Text != catalog.Varchar || own.Length != t.MaxLength) {
		// A cast to VARCHAR(n) truncates, whereas storing a longer text into such a column fails.
		length := &planner.Literal{Value: int64(t.MaxLength), DataType: catalog.Integer}
		return c.Call("left", []planner.Expr{converted, c.report.At(length, location)}, location)
	}
	return converted, nil
}
