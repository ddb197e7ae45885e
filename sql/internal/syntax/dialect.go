package syntax

import (
	"skein/internal/semantics"
	"skein/sql/parse"
)

// Dialect has three of the released switches of bind.Session. The binder reads them only as part of a semantics.Set.
type Dialect struct {
	// FloatDivision makes / divide all numbers as floats.
	FloatDivision bool
	// PreserveNames keeps the names of columns as they are written, and lets quoted names match in any case.
	PreserveNames bool
	// DuckDB gives DuckDB's meaning to the other forms that both systems accept.
	DuckDB bool
}

// SemanticsOf returns the behaviors that a Dialect turns on.
func SemanticsOf(d Dialect) semantics.Set {
	return semantics.Skein.With(semantics.FloatDivision, d.FloatDivision).With(semantics.PreserveNames, d.PreserveNames).
		WithDialect(d.DuckDB)
}

// Words lists the settings that are not at their defaults.
func (d Dialect) Words() (words []string) {
	return SemanticsOf(d).Words(SemanticsOf(d) &^ semantics.DuckDBExpressions)
}

// With adds the setting that one of Words names. It ignores other words.
func (d Dialect) With(word string) Dialect {
	s, _ := semantics.Skein.WithWord(word)
	s |= SemanticsOf(d)
	return Dialect{s.Has(semantics.FloatDivision), s.Has(semantics.PreserveNames), s.Has(semantics.DuckDBDialect)}
}

// Spelled returns a statement with the names that it gives to columns in the dialect.
func (d Dialect) Spelled(stmt *parse.Statement) *parse.Statement {
	return Spelled(stmt, SemanticsOf(d))
}
