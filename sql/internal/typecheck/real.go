package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
)

// widenedReals is the set of expressions that are DOUBLE PRECISION here and REAL in PostgreSQL.
//
// In PostgreSQL, REAL is the common type of REAL and an integer or a decimal. Under
// Skein's numeric rules it is DOUBLE PRECISION, which shows the binary fraction: 19.99 becomes
// 19.989999771118164. The checker remembers such a widened value, and narrows it again
// where it is printed, becomes a decimal, or is compared with a REAL.
type widenedReals map[planner.Expr]bool

// widened reports whether e is a DOUBLE PRECISION value or array that is REAL in PostgreSQL.
func (r widenedReals) widened(e planner.Expr) bool {
	if len(r) == 0 {
		return false
	}
	switch x := e.(type) {
	case *planner.Case:
		return r[e] || r[x.Else]
	case *planner.Call:
		if x.Func == planner.LetFunc {
			return r.widened(x.Args[len(x.Args)-1])
		}
	}
	return r[e]
}

// mark records that exprs are REAL in PostgreSQL.
func (r widenedReals) mark(exprs ...planner.Expr) {
	for _, e := range exprs {
		r[e] = true
	}
}

// narrowed returns a widened value as REAL, and any other unchanged.
func (c *Checker) narrowed(e planner.Expr) (planner.Expr, error) {
	if !c.reals.widened(e) {
		return e, nil
	}
	_, dims := coltype.Leaf(e.Type())
	return c.Convert(e, coltype.ArrayOf(catalog.Real, dims))
}

// printsDigits reports whether a conversion to dt keeps the decimal digits of a float.
func printsDigits(dt arrow.DataType) bool {
	leaf, _ := coltype.Leaf(dt)
	return sqltype.IsText(leaf) || sqltype.IsDecimalOrNumeric(leaf)
}

// isReal reports whether e is REAL in PostgreSQL.
func (r widenedReals) isReal(e planner.Expr) bool {
	return e.Type().ID() == arrow.FLOAT32 || e.Type().ID() == arrow.FLOAT64 && r.widened(e)
}

// commonIsReal reports whether REAL is the common type of exprs in PostgreSQL.
func (r widenedReals) commonIsReal(exprs []planner.Expr) bool {
	return slices.ContainsFunc(exprs, r.isReal) && !slices.ContainsFunc(exprs, func(e planner.Expr) bool {
		return !r.isReal(e) && !IsUntyped(e) && !isExactNumber(e.Type())
	})
}

func isExactNumber(dt arrow.DataType) bool {
	return sqltype.IsInteger(dt) || sqltype.IsDecimalOrNumeric(dt)
}

// RealElements converts the integers and decimals among the elements of an array to REAL,
// if that is their common type.
func (c *Checker) RealElements(elements []planner.Expr) (_ []planner.Expr, err error) {
	if !c.reals.commonIsReal(elements) {
		return elements, nil
	}
	elements = slices.Clone(elements)
	for i, e := range elements {
		if IsUntyped(e) {
			continue
		}
		elements[i], err = c.Convert(e, catalog.Real)
		if err != nil {
			return nil, err
		}
	}
	return elements, nil
}

// RealList applies RealElements to the subject of IN and the constants of its list. As in
// PostgreSQL, a single constant is compared as with =.
func (o *Operators) RealList(subject planner.Expr, list []planner.Expr) (planner.Expr, []planner.Expr, error) {
	if !sqltype.IsNumber(subject.Type()) {
		return subject, list, nil
	}
	all, err := o.types.DuckDB.singles(append([]planner.Expr{subject}, list...), o.report.LocationOf(subject))
	if err != nil {
		return nil, nil, err
	}
	subject, list = all[0], all[1:]
	constants, others := []planner.Expr{subject}, []planner.Expr(nil)
	for _, e := range list {
		if ir.HasColumn(e) {
			others = append(others, e)
		} else {
			constants = append(constants, e)
		}
	}
	if len(constants) < 3 || !o.types.reals.commonIsReal(constants) {
		return subject, list, nil
	}
	if constants, err = o.types.RealElements(constants); err != nil {
		return nil, nil, err
	}
	if o.types.reals.isReal(subject) {
		subject = constants[0]
	}
	return subject, append(constants[1:], others...), nil
}

// realSearch rounds the number that a function searches in an array of REAL.
func (c *Checker) realSearch(name string, args []planner.Expr) (_ []planner.Expr, err error) {
	switch name {
	case "array_position", "array_positions", "array_remove", "array_replace", "contains", "list_contains", "list_position":
		if leaf, _ := coltype.Leaf(args[0].Type()); leaf.ID() == arrow.FLOAT32 && isExactNumber(args[1].Type()) {
			args = slices.Clone(args)
			args[1], err = c.Convert(args[1], catalog.Real)
		}
	}
	return args, err
}

// allNarrowed applies narrowed to each of exprs.
func (c *Checker) allNarrowed(exprs []planner.Expr) (out []planner.Expr, err error) {
	out = make([]planner.Expr, len(exprs))
	for i, e := range exprs {
		out[i], err = c.narrowed(e)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// typeForString returns the type that the untyped expression e takes from other.
func (r widenedReals) typeForString(e, other planner.Expr) arrow.DataType {
	if !e.Nullable() && r.isReal(other) {
		return catalog.Real
	}
	return other.Type()
}
