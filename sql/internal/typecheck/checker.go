package typecheck

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// Checker types the expressions of one statement and infers the types of its parameters.
type Checker struct {
	// Now returns the time of execution. Without it, strings such as 'today' are refused.
	Now func(location int32) planner.Expr
	// Rules are the numeric rules of the text that is being bound.
	Rules catalog.NumericRules
	// Divisions has the divisions that were bound.
	Divisions Divisions
	// Arguments replace the parameters in the statement that an EXECUTE names.
	Arguments []planner.Expr

	report   *syntax.Reporter
	build    *ir.Builder
	timeZone string
	params   []arrow.DataType                // by ordinal-1; nil while not inferred
	rows     map[planner.Expr][]planner.Expr // the fields of each row constructor, as written
	nested   map[planner.Expr]bool           // the struct literals and the empty lists
	reals    map[planner.Expr]bool           // see widened
	digits   map[planner.Expr]scalar.Digits  // of the results of decimal arithmetic
	uses     map[paramRef]ParamUse
	// defaulted has the parameters that became text for lack of a context. A later
	// context casts them, as in $1 IS NULL OR id = $1.
	defaulted map[int]bool
}

// New returns a Checker for a session's time zone, where "" is UTC. params are the
// declared parameter types. Nil and missing entries are inferred.
func New(report *syntax.Reporter, build *ir.Builder, zone string, params []arrow.DataType) *Checker {
	return &Checker{report: report, build: build, timeZone: cmp.Or(zone, utc), params: slices.Clone(params)}
}

// ParamTypes returns the types of the parameters seen so far. A type that was not
// inferred is text.
func (c *Checker) ParamTypes() []arrow.DataType {
	var types []arrow.DataType
	for _, dt := range c.params {
		types = append(types, cmp.Or(dt, catalog.Text))
	}
	return types
}

// Param returns a parameter. It is untyped unless its type was declared or has been
// inferred.
func (c *Checker) Param(p *pgquery.ParamRef) (planner.Expr, error) {
	n := int(p.Number)
	if n < 1 || n > parse.MaxParams {
		return nil, c.report.ErrorAt(sqlstate.UndefinedParameter, p.Location, "there is no parameter $%d", n)
	}
	if n <= len(c.Arguments) {
		return c.Arguments[n-1], nil
	}
	for len(c.params) < n {
		c.params = append(c.params, nil)
	}
	c.noteRef(paramRef{n, p.Location}, 0)
	if known := c.params[n-1]; known != nil && !c.defaulted[n] {
		return c.report.At(&planner.Param{Ordinal: n, DataType: known}, p.Location), nil
	}
	return c.report.At(&untyped{param: n}, p.Location), nil
}
