package typecheck

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// DigitsText is the type of a partition column that is text but has only digits, as in month=09. It is text in every
// respect, and only its address distinguishes it. The address follows the column through subqueries, joins and views.
var DigitsText arrow.DataType = &new(struct {
	text arrow.StringType
	_    byte // Values without a size may share an address.
}).text

// textComparison compares a text with a value of another type. A text that converts to that type is compared as such a
// value, and any other one with the value's text. So unlike DuckDB's implicit cast, it never fails.
// It applies where release 0.5 has compared two texts: to the arguments of parameters, and to FileTimes.
type textComparison struct {
	types    *Checker
	as       arrow.DataType
	location int32
}

// textComparison returns nil unless two typed operands need one.
func (o *Operators) textComparison(left, right planner.Expr, location int32) *textComparison {
	c, text, other := o.types, left, right
	if !sqltype.IsText(text.Type()) {
		text, other = right, left
	}
	if !sqltype.IsText(text.Type()) || sqltype.IsText(other.Type()) {
		return nil
	}
	if c.FileTimes.isTime(other) {
		return &textComparison{c, other.Type(), location}
	}
	// An argument can reach the comparison through a list or a subquery, so any typed parameter counts.
	mayHaveArgument := c.Params.anyDeclared && !o.report.Statement().IsStored()
	alwaysCasts := ordinalOf(text) > 0 || text.Type() == DigitsText
	if !mayHaveArgument || alwaysCasts || !c.DuckDB.mayApply() {
		return nil
	}
	as := comparedType(text.Type(), other.Type())
	if as == nil || as.ID() == arrow.INTERVAL_MONTH_DAY_NANO || !c.DuckDB.applies() { // Equal intervals may differ as texts.
		return nil
	}
	if as.ID() == arrow.DATE32 { // A text keeps its time of day.
		as = &arrow.TimestampType{Unit: arrow.Microsecond}
	}
	return &textComparison{c, as, location}
}

func (t *textComparison) value(e planner.Expr) (planner.Expr, error) {
	return t.types.TryCast(e, sqltype.Type{DataType: t.as}, t.location)
}

// text ignores the format of FileTimes, so that the texts of times sort as the times do.
func (t *textComparison) text(e planner.Expr) planner.Expr {
	if sqltype.IsText(e.Type()) {
		return e
	}
	return CastIn(t.types.timeZone, e, catalog.Text)
}

// key returns a text that is equal for equal operands. It depends on one operand, so that joins and IN can hash it.
func (t *textComparison) key(e planner.Expr) (planner.Expr, error) {
	if arrow.TypeEqual(e.Type(), t.as) {
		return t.text(e), nil
	}
	return evaluatedOnce([]planner.Expr{e}, func(v []planner.Expr) (planner.Expr, error) {
		value, err := t.value(v[0])
		if err != nil {
			return nil, err
		}
		return t.types.Call("coalesce", []planner.Expr{t.text(value), t.text(v[0])}, t.location)
	})
}

// keys returns the key of each operand.
func (t *textComparison) keys(left, right planner.Expr) (_, _ planner.Expr, err error) {
	if left, err = t.key(left); err == nil {
		right, err = t.key(right)
	}
	return left, right, err
}

// order applies <, <=, > or >=, for which the keys of numbers do not serve.
func (t *textComparison) order(op string, left, right planner.Expr) (planner.Expr, error) {
	return evaluatedOnce([]planner.Expr{left, right}, func(v []planner.Expr) (_ planner.Expr, err error) {
		values := slices.Clone(v)
		for i := range values {
			values[i], err = t.value(v[i])
			if err != nil {
				return nil, err
			}
		}
		asValues, err := t.types.Call(op, values, t.location)
		if err != nil {
			return nil, err
		}
		asTexts, err := t.types.Call(op, []planner.Expr{t.text(v[0]), t.text(v[1])}, t.location)
		if err != nil {
			return nil, err
		}
		return t.types.Call("coalesce", []planner.Expr{asValues, asTexts}, t.location)
	})
}

// ListKeys prepares the subject of IN for a textComparison, so that it is converted once and not for each element. It returns
// the keys of the subject and of the elements that need the same comparison, and the other elements. keys may be empty.
func (o *Operators) ListKeys(subject planner.Expr, elements []planner.Expr, location int32) (key planner.Expr, keys, others []planner.Expr, err error) {
	if !sqltype.IsText(subject.Type()) {
		return nil, nil, elements, nil
	}
	var first *textComparison
	for _, e := range elements {
		own := o.textComparison(subject, e, location)
		if first = cmp.Or(first, own); own == nil || !arrow.TypeEqual(own.as, first.as) {
			others = append(others, e)
			continue
		}
		o.types.Params.noteComparison("=", subject, e)
		if e, err = own.key(e); err != nil {
			return nil, nil, nil, err
		}
		keys = append(keys, e)
	}
	if _, isColumn := subject.(*planner.Column); first == nil || others != nil && !isColumn { // The others evaluate the subject again.
		return nil, nil, elements, nil
	}
	key, err = first.key(subject)
	return key, keys, others, err
}

// ArrayKeys is like ListKeys for = ANY with an array of integers or floats. It returns other operands unchanged.
func (o *Operators) ArrayKeys(subject, array planner.Expr, location int32) (_, _ planner.Expr, err error) {
	element := elementOf(array)
	if dt := element.Type(); !sqltype.IsInteger(dt) && !sqltype.IsFloat(dt) { // The cast of other values may fail.
		return subject, array, nil
	}
	texts := o.textComparison(subject, element, location)
	if texts == nil {
		return subject, array, nil
	}
	subject, err = texts.key(subject)
	return subject, CastIfNeeded(CastIfNeeded(array, arrow.ListOf(texts.as)), arrow.ListOf(catalog.Text)), err
}
