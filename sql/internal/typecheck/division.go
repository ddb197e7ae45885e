package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// Divisions finds the integer divisions whose operand is a decimal in PostgreSQL. If Suspect holds, the statement is
// bound again as a trial, in which the integer results in question are decimals. The binder's normal rules then carry
// that type through any construct.
type Divisions struct {
	sites    map[divisionSite]divisionCount
	integral bool       // some division has integer operands
	narrowed bool       // some integer result is a decimal in PostgreSQL
	actual   *Divisions // in a trial, the state of the real binding
	// Truncates says that a trial has found such a division.
	Truncates bool
}

// divisionSite is the position of an operator. The length of the text distinguishes a statement from the queries of its
// views.
type divisionSite struct {
	textLength int
	location   int32
}

// divisionCount has the results at one site. COLUMNS(*) and recursive queries bind a site several times.
type divisionCount struct{ integers, others int }

// Suspect reports whether a trial could find something.
func (d *Divisions) Suspect() bool { return d.integral && d.narrowed }

// Trial returns the state in which the trial of the same statement begins.
func (d *Divisions) Trial() Divisions { return Divisions{actual: d} }

// UsesDecimal reports whether a function must return a decimal, as in PostgreSQL, instead of its usual type dt.
func (c *Checker) UsesDecimal(dt arrow.DataType) bool {
	if c.Decimals.Rules() == catalog.PostgreSQLNumerics {
		return true
	}
	if !sqltype.IsInteger(dt) {
		return false
	}
	c.Divisions.narrowed = true
	return c.Divisions.actual != nil
}

// note records the result type of the operator / at a site.
func (d *Divisions) note(result arrow.DataType, site divisionSite) {
	count := d.sites[site]
	if sqltype.IsInteger(result) {
		d.integral = true
		count.integers++
	} else {
		count.others++
		if d.actual != nil {
			actual := d.actual.sites[site]
			d.Truncates = d.Truncates || actual.integers > 0 && count.others > actual.others
		}
	}
	if d.sites == nil {
		d.sites = map[divisionSite]divisionCount{}
	}
	d.sites[site] = count
}

// trialIntegers turns the whole decimals of a trial back into integers, for a function that takes
// no decimal. It returns nil outside a trial, or if there are none.
func (c *Checker) trialIntegers(args []planner.Expr, location int32) (integers []planner.Expr) {
	if c.Divisions.actual == nil {
		return nil
	}
	for i, a := range args {
		if dt, ok := a.Type().(arrow.DecimalType); ok && dt.GetScale() == 0 {
			if integers == nil {
				integers = slices.Clone(args)
			}
			integers[i] = c.Cast(a, catalog.BigInt, location)
		}
	}
	return integers
}
