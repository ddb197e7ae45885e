package tabledef

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/types/coltype"
	"skein/internal/types/widening"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
)

// This file plans the changes of a type that leave the stored rows alone. See package widening.

// widensInPlace reports whether the definition that has made c of was needs no rewrite.
func widensInPlace(a *alterer, was, c *catalog.Column, def *pgquery.ColumnDef) bool {
	at := a.table.ColumnByID(c.ID)
	placesRows := slices.Contains(a.table.PrimaryKey, at) || slices.Contains(a.table.Partitioning.Columns, at)
	switch {
	case a.plan.Method == ByRewrite, !a.IsOpen(compat.WidenedColumns), !widening.Widens(c.Type, was.Type):
		return false
	case c.Declared.OID, c.Declared.Plain: // An oid has no negative values, and a plain decimal becomes a numeric.
		return false
	case placesRows && !widening.KeepsKeys(c.Type, was.Type): // Buckets, range bounds and key indexes depend on the keys.
		return false
	case def.RawDefault == nil, namesColumn(def.RawDefault, was):
		return true
	}
	cast, ok := a.castOf(def.RawDefault, was)
	return ok && cast.Domain == nil && !cast.Declared.OID && arrow.TypeEqual(cast.DataType, c.Type)
}

// widenInPlace plans such a change. It takes the write lock only for its fence, so that no write commits with the old type
// afterwards. The values serve the validations, or the rewrite that another action may need.
func widenInPlace(a *alterer, was, c *catalog.Column) (err error) {
	a.needs(ByValidation)
	c.WasShortDecimal = was.WasShortDecimal || !widening.KeepsKeys(c.Type, was.Type)
	a.plan.Widened = append(a.plan.Widened, c.ID)
	a.plan.values[c.ID], err = a.assigned(c)
	return err
}

// revalidateWidened lists the checks and the computed indexes that a stored row may violate with the wider types.
// For example, a << 31 is negative for an integer of 1, and positive for a bigint.
func (a *alterer) revalidateWidened() error {
	t, p := a.table, a.plan
	if p.Widened == nil || p.Method == ByRewrite {
		return nil
	}
	widened := widenedColumns(t.Ordinals(p.Widened))
	for _, check := range t.Checks {
		condition, err := querybind.StoredCheck(a.scalar.Ctx, t, check)
		if err != nil {
			return err
		}
		if !check.NotValid && widened.mayChange(condition) {
			p.checks = append(p.checks, check.Name)
		}
	}
	for _, x := range t.Indexes {
		listed := slices.ContainsFunc(p.Unique, func(other catalog.Index) bool { return other.Name == x.Name })
		if !x.Computed() || x.NotValid || listed {
			continue
		}
		bound, err := BindIndex(a.scalar.Ctx, t, x)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(bound.exprs(), widened.mayChange) {
			p.Unique = append(p.Unique, x)
		}
	}
	return nil
}

// widenedColumns has ordinals.
type widenedColumns []int

func (w widenedColumns) occurIn(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(e planner.Expr) bool {
		c, isColumn := e.(*planner.Column)
		return isColumn && slices.Contains(w, c.Index)
	})
}

// mayChange reports whether an expression may have another value for a stored row than it had with the old types.
func (w widenedColumns) mayChange(e planner.Expr) bool {
	withoutTests := ir.Replace(e, func(e planner.Expr) planner.Expr {
		if operands := testedValues(e); operands != nil && !slices.ContainsFunc(operands, w.mayChangeNumber) {
			return planner.BoolLiteral(true)
		}
		return nil
	})
	return w.mayChangeNumber(withoutTests)
}

// mayChangeNumber is mayChange for an expression without comparisons. Integer arithmetic was exact, or else it had failed.
func (w widenedColumns) mayChangeNumber(e planner.Expr) bool {
	isInteger := arrow.IsSignedInteger(e.Type().ID())
	switch x := e.(type) {
	case *planner.Column:
		return false
	case *planner.Cast:
		if isInteger || arrow.IsDecimal(x.DataType.ID()) || coltype.IsNumeric(x.DataType) {
			return w.mayChangeNumber(x.Arg)
		}
	case *planner.Call:
		if isInteger && slices.Contains([]string{"+", "-", "*", "%"}, x.Func) {
			return slices.ContainsFunc(x.Args, w.mayChangeNumber)
		}
	}
	return w.occurIn(e)
}

// testedValues returns the operands of a comparison or a test for NULL, and nil for another expression.
func testedValues(e planner.Expr) []planner.Expr {
	switch x := e.(type) {
	case *planner.InList:
		return []planner.Expr{x.Arg}
	case *planner.Call:
		switch x.Func {
		case "=", "<>", "<", "<=", ">", ">=", "is distinct from", "is not distinct from", "is null", "is not null":
			return x.Args
		}
	}
	return nil
}
