package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
)

// Lists gives types to the untyped values of IN and of ANY (ARRAY[...]), where the other values mix types of numbers or of
// instants. A value that it leaves untyped takes the type of the subject.
type Lists struct {
	types *Checker
	// BySubject leaves all values untyped under Skein's value rules. Release 0.4 binds that way, and the rows and
	// indexes of a table depend on how its definition binds.
	BySubject bool
}

// In types the subject and the list of IN. As in PostgreSQL, two or more constants have a common type with the subject.
func (l *Lists) In(subject planner.Expr, list []planner.Expr) (planner.Expr, []planner.Expr, error) {
	if !l.BySubject && len(list) > 0 && !slices.ContainsFunc(list, func(e planner.Expr) bool { return !IsPadded(e.Type()) }) {
		subject = WithoutPadding(subject, l.types.Traits.Of(subject), list[0].Type())
	}
	constants := slices.DeleteFunc(slices.Clone(list), ir.HasColumn)
	if len(constants) < 2 || IsUntyped(subject) && len(constants) < len(list) {
		return subject, list, nil
	}
	return l.settle(subject, list, l.common(append(constants, subject)))
}

// Array types the subject and the elements of ANY (ARRAY[...]). Their type does not depend on the subject, except
// that a string among integers may have the subject's fraction.
func (l *Lists) Array(subject planner.Expr, elements []planner.Expr) (planner.Expr, []planner.Expr, error) {
	common := l.common(elements)
	if common != nil && sqltype.IsInteger(common) {
		common = l.common(append(slices.Clone(elements), subject))
	}
	return l.settle(subject, elements, common)
}

// PerElement reports whether the subject of IN is a string that takes the type of each column of the list in turn.
func (l *Lists) PerElement(subject planner.Expr, list []planner.Expr) bool {
	if !IsUntyped(subject) || subject.Nullable() || !slices.ContainsFunc(list, ir.HasColumn) {
		return false
	}
	common := l.common(list)
	return common != nil && !slices.ContainsFunc(list, IsUntypedParam) && slices.ContainsFunc(list, func(e planner.Expr) bool { return !IsUntyped(e) && !readsAlike(e.Type(), common) }) && l.applies()
}

func (l *Lists) applies() bool {
	return l.types.report.Follows(semantics.StringsTypedByOperands) || !l.BySubject
}

// common returns PostgreSQL's common type of the typed expressions, if those are all numbers or all instants, and otherwise nil.
func (l *Lists) common(exprs []planner.Expr) (common arrow.DataType) {
	if l.types.reals.commonIsReal(exprs) {
		return catalog.Real
	}
	for _, e := range exprs {
		dt, ok := e.Type(), true
		switch {
		case IsUntyped(e):
		case !sqltype.IsNumber(dt) && dt.ID() != arrow.DATE32 && dt.ID() != arrow.TIMESTAMP:
			return nil
		case common == nil:
			common = dt
		default:
			if common, ok = sqltype.Common(common, dt); !ok {
				return nil
			}
		}
	}
	return common
}

// settle gives the common type, which may be nil, to the untyped values that the subject's type would read otherwise.
func (l *Lists) settle(subject planner.Expr, list []planner.Expr, common arrow.DataType) (planner.Expr, []planner.Expr, error) {
	all := append([]planner.Expr{subject}, list...)
	first := slices.IndexFunc(all, func(e planner.Expr) bool { return !IsUntyped(e) })
	if common == nil || readsAlike(all[first].Type(), common) {
		return subject, list, nil
	}
	for i, e := range all {
		// An exact common type could round a parameter, whose digits are unknown.
		u, ok := e.(*untyped)
		if !ok || u.null || u.param > 0 && isExactNumber(common) || !l.applies() {
			continue
		}
		var err error
		all[i], err = l.types.Infer(e, common)
		if err != nil {
			return nil, nil, err
		}
	}
	return all[0], all[1:], nil
}

// readsAlike reports whether Infer gives a string the same value for two types.
func readsAlike(a, b arrow.DataType) bool {
	if x, ok := a.(*arrow.TimestampType); ok {
		y, ok := b.(*arrow.TimestampType)
		return ok && x.TimeZone == y.TimeZone
	}
	return a.ID() == b.ID()
}
