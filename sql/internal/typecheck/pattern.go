package typecheck

import (
	"skein/internal/exec/scalar/regexfn"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// PatternFunction returns the function that a plan calls for one that SQL names. In DuckDB's dialect and under
// PostgreSQL's value rules, that is a variant for some regular expressions.
func (c *Checker) PatternFunction(name string, args []planner.Expr) string {
	if len(args) < 2 || !sqltype.IsText(args[1].Type()) {
		return name
	}
	isSimilar := name == "similar to" || name == "substring" && len(args) == 3
	var pattern *string
	if text, constant := constantText(args[1]); constant && (name != "substring" || !isSimilar) {
		pattern = &text
	}
	if variant := regexfn.DuckDBVariant(name, pattern, len(args)); variant != "" && !isSimilar && c.report.RunsAsDuckDB() {
		return variant
	}
	if variant := regexfn.PostgresVariant(name, pattern); variant != "" && c.report.Follows(semantics.PostgresPatterns) {
		return variant
	}
	return name
}
