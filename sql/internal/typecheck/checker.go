package typecheck

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
)

// Checker converts and unifies the expressions of one statement, and resolves its calls of scalar functions. Its fields
// hold what has been inferred from the statement's expressions so far.
type Checker struct {
	// Now returns the time of execution. Without it, strings such as 'today' are refused.
	Now func(location int32) planner.Expr
	// Widening may be nil.
	Widening *Widening

	Params       Params
	Dates        Dates
	Decimals     Decimals
	Divisions    Divisions
	DuckDB       DuckDB
	FileTimes    FileTimes
	Shapes       Shapes
	Constructors Constructors
	LostNames    LostNames
	Operators    Operators
	Lists        Lists
	Orders       Orders
	Parts        Parts
	Aliases      Aliases
	Places       Places
	Quotients    Quotients
	Traits       TraitTable

	report   *syntax.Reporter
	build    *ir.Builder
	timeZone string
	reals    widenedReals
}

// New returns a Checker for a session's time zone, where "" is UTC. params are the
// declared parameter types. Nil and missing entries are inferred.
func New(report *syntax.Reporter, build *ir.Builder, zone string, params []arrow.DataType) *Checker {
	c := &Checker{report: report, build: build, timeZone: cmp.Or(zone, utc), reals: widenedReals{}}
	c.Params = Params{report: report, types: slices.Clone(params)}
	c.Params.anyDeclared = slices.ContainsFunc(params, func(dt arrow.DataType) bool { return dt != nil })
	c.Decimals = Decimals{types: c, report: report, build: build}
	c.Operators = Operators{report: report, types: c}
	c.Parts = Parts{report: report, build: build, convert: c.Convert, aliases: &c.Aliases}
	c.DuckDB = DuckDB{types: c, exponents: map[planner.Expr]bool{}, floats: map[planner.Expr]bool{}}
	c.Dates = Dates{types: c, open: map[planner.Expr]*DateRewrite{}}
	c.FileTimes = FileTimes{types: c}
	c.Shapes = Shapes{types: c}
	c.Orders = Orders{types: c}
	c.LostNames = LostNames{types: c}
	c.Lists = Lists{types: c}
	c.Aliases = Aliases{types: c}
	c.Constructors = Constructors{report: report, cast: c.Cast, rows: map[planner.Expr][]planner.Expr{}, nested: map[planner.Expr]bool{}}
	c.Places = Places{types: c, Checkable: func() bool { return true }}
	c.Quotients, c.Traits = Quotients{Corrected: map[QuotientSite]bool{}}, TraitTable{}
	return c
}
