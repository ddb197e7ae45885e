package syntax

import "skein/sql/parse"

// Dialect has the settings under which a text follows DuckDB where that differs from PostgreSQL.
type Dialect struct {
	// FloatDivision makes / divide all numbers as floats.
	FloatDivision bool
	// PreserveNames keeps the names of columns as they are written, and lets quoted names match in any case.
	PreserveNames bool
	// DuckDB gives DuckDB's meaning to the other forms that both systems accept.
	DuckDB bool
}

// The settings, as a comment before stored SQL names them.
const (
	divisionWord = "integer_division=off"
	namesWord    = "column_names=preserve"
	duckDBWord   = "dialect=duckdb"
)

// Words lists the settings that are not at their defaults.
func (d Dialect) Words() (words []string) {
	for _, word := range []string{divisionWord, namesWord, duckDBWord} {
		if d.With(word) == d {
			words = append(words, word)
		}
	}
	return words
}

// With adds the setting that one of Words names. It ignores other words.
func (d Dialect) With(word string) Dialect {
	return Dialect{d.FloatDivision || word == divisionWord, d.PreserveNames || word == namesWord, d.DuckDB || word == duckDBWord}
}

// Spelled returns a statement with the names that it gives to columns in the dialect.
func (d Dialect) Spelled(stmt *parse.Statement) *parse.Statement {
	if d.PreserveNames {
		return stmt.WithWrittenNames()
	}
	return stmt
}

// DividesAsFloats reports whether the text has FloatDivision. Call it only where the answer changes the meaning,
// because each call makes a definition store the setting.
func DividesAsFloats(r *Reporter) bool {
	r.Notes.Dialect.FloatDivision = r.Dialect.FloatDivision
	return r.Dialect.FloatDivision
}

// PreservesNames is like DividesAsFloats, for PreserveNames.
func (r *Reporter) PreservesNames() bool {
	r.Notes.Dialect.PreserveNames = r.Dialect.PreserveNames
	return r.Dialect.PreserveNames
}

// FollowsDuckDB is like DividesAsFloats, for DuckDB.
func (r *Reporter) FollowsDuckDB() bool {
	r.Notes.Dialect.DuckDB = r.Dialect.DuckDB
	return r.Dialect.DuckDB
}
