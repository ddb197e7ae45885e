package typecheck

import (
	"skein/internal/exec/scalar/regexfn"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// PatternFunction returns the function that a plan calls for one that SQL names. Under PostgreSQL's value rules,
// that is a variant for some regular expressions.
func (c *Checker) PatternFunction(name string, args []planner.Expr) string {
	if len(args) < 2 || !regexfn.TakesPattern(name) || !sqltype.IsText(args[1].Type()) {
		return name
	}
	var pattern *string
	if text, constant := constantText(args[1]); constant && (name != "substring" || len(args) == 2) { // not a SIMILAR pattern
		pattern = &text
	}
	if variant := regexfn.PostgresVariant(name, pattern); variant != "" && c.report.Follows(semantics.PostgresPatterns) {
		return variant
	}
	return name
}
