package regexfn

import (
	"strings"

	"skein/internal/exec/regex"
	"skein/internal/exec/scalar"
)

// postgresPrefix begins the name of a function's variant that reads its pattern in the dialect regex.PostgreSQL.
const postgresPrefix = "postgresql "

// variants has the names of the functions with such a variant. It tells whether they return more than a boolean.
var variants = map[string]bool{}

// withVariants returns the declarations of functions that PostgreSQL has, and registers their variants.
// declare gets the dialects of the functions that follow RE2 and of those that follow POSIX.
func withVariants(declare func(re2, posix regex.Dialect) []*scalar.Function) []*scalar.Function {
	for _, f := range declare(regex.PostgreSQL, regex.PostgreSQL) {
		variants[f.Name] = !f.Infix && f.Name != "regexp_like"
		f.Name, f.Internal, f.Infix = postgresPrefix+f.Name, true, false
		scalar.Register(f)
	}
	registerForDuckDB(declare(regex.DuckDB, regex.DuckDB))
	return declare(regex.RE2, regex.POSIX)
}

// PostgresVariant returns the name of the variant of a function that gives PostgreSQL's results, or "" if the function
// already does. pattern is the constant pattern, or nil if it is not constant.
func PostgresVariant(function string, pattern *string) string {
	switch finds, has := variants[function]; {
	case !has, pattern != nil && (regex.FindsAlike(*pattern) || !finds && regex.MatchesAlike(*pattern)):
		return ""
	}
	return postgresPrefix + function
}

// writtenName returns the name by which a statement calls a function or its variant.
func writtenName(function string) string {
	return strings.TrimPrefix(strings.TrimPrefix(function, postgresPrefix), duckDBPrefix)
}
