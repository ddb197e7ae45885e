// Package semantics says what SQL means where Skein, PostgreSQL and DuckDB differ.
//
// A Set has one bit for each such behavior. The gateway resolves a session's profile, settings and protocol to one Set,
// and other code asks that Set for a single behavior. Stored SQL keeps the part that Text names: see stored.go.
package semantics

import "skein/catalog"

// Set is a set of behaviors, with a compatibility version. The empty set is Skein's own SQL. Its bits are never stored or sent.
type Set uint64

// The behaviors of PostgreSQL's numeric rules.
const (
	// PostgresNumerics gives averages, sums, quotients, EXTRACT and plain NUMERIC the types of PostgreSQL.
	PostgresNumerics Set = 1 << iota
	// PaddedCasts makes a cast to CHAR(n) differ from one to VARCHAR(n).
	PaddedCasts

	// NumericRules is what the setting numeric_rules switches.
	NumericRules Set = 1<<iota - PostgresNumerics
)

// The behaviors of PostgreSQL's value rules.
const (
	// PostgresPatterns reads regular expressions as PostgreSQL does, instead of RE2.
	PostgresPatterns Set = PaddedCasts << (iota + 1)
	// ExactTimePrecision rounds a TIMESTAMP(p) to p places, and keeps microseconds in arithmetic.
	ExactTimePrecision
	// DatesAsInstants converts a DATE to TIMESTAMPTZ where a function takes either kind of timestamp.
	DatesAsInstants
	// FixedZoneAbbreviations makes CET, EET, MET and WET fixed offsets.
	FixedZoneAbbreviations
	// FractionalJulianDays includes the time of day in EXTRACT(julian).
	FractionalJulianDays
	// NullForEmptyFormat makes to_char return NULL for an empty pattern.
	NullForEmptyFormat
	// StringsTypedByOperands types a string in BETWEEN or IN by all operands, instead of the first.
	StringsTypedByOperands
	// FixedTimeConstants evaluates words such as 'today' when SQL is stored or prepared.
	FixedTimeConstants
	// DefaultsInWriterZone converts the times of a default in the time zone of each write.
	DefaultsInWriterZone
	// WholeRowsAsRecords treats a whole row like ROW(...), instead of a struct.
	WholeRowsAsRecords

	// ValueRules is what value_rules switches in the comment before a definition.
	ValueRules Set = PostgresPatterns<<iota - PostgresPatterns
)

// The behaviors of DuckDB's dialect.
const (
	// DuckDBFunctions gives DuckDB's meaning to the functions, operators, casts and subscripts that both systems have.
	DuckDBFunctions Set = WholeRowsAsRecords << (iota + 1)
	// NoLikeEscape makes the backslash an ordinary character in a pattern of LIKE.
	NoLikeEscape
	// WholeMatches makes SIMILAR TO take a regular expression, which must match all of the text.
	WholeMatches
	// NullsLast sorts NULL last in descending order too.
	NullsLast
	// SourceOrder lets aggregates such as first and string_agg follow the order of their input.
	SourceOrder
	// DuckDBColumns names the columns of VALUES from col0, and leaves those of USING in their places.
	DuckDBColumns
	// DuckDBFiles reads and writes files with DuckDB's defaults.
	DuckDBFiles
	// DuckDBListings gives DESCRIBE, SUMMARIZE and SHOW TABLES the columns of DuckDB.
	DuckDBListings
	// ReplaceAnyView lets CREATE OR REPLACE VIEW change any column.
	ReplaceAnyView

	// DuckDBDialect is what the setting skein.dialect switches.
	DuckDBDialect Set = DuckDBFunctions<<iota - DuckDBFunctions
)

// The behaviors that have a switch of their own.
const (
	// FloatDivision makes / divide all numbers as floats.
	FloatDivision Set = ReplaceAnyView << (iota + 1)
	// PreserveNames keeps the names of columns as they are written, and lets quoted names match in any case.
	PreserveNames
	// AsLastRelease refuses the SQL that the release of the active version cannot bind, or binds with another meaning. See Reporter.BindsWithout.
	AsLastRelease
	// FixedScales keeps the decimals of release 0.5 under PostgresNumerics, even if compat.Numerics is open.
	FixedScales
	// OwnScales marks an expression of a table that was defined with that gate open. One without the mark keeps the fixed scales
	// with which its stored rows were computed, checked and indexed.
	OwnScales
	// DuckDBExpressions is the part of DuckDB's dialect that release 0.5 lacks: DuckDB's implicit casts, constants with
	// exponents, regular expressions and JSON builders. It is stored on its own, so older definitions keep their meaning.
	DuckDBExpressions
	// KeywordColumns lets a keyword such as user mean a column of that name. It is never stored: a definition quotes the
	// keywords that meant columns, so that no later column can capture the others.
	KeywordColumns
)

// The behaviors on which PostgreSQL's drivers and tools rely.
const (
	// PostgresCatalog shows the system tables, their types and their functions in PostgreSQL's form.
	PostgresCatalog Set = KeywordColumns << (iota + 1)
	// PostgresResults gives results and parameters the type OIDs, the padding and the column names of PostgreSQL.
	PostgresResults
	// InferredParameters types a parameter by its context alone, instead of its argument.
	InferredParameters
	// ExactDeclarations records the types and defaults of columns as they are written.
	ExactDeclarations
	// PostgresCopy allows STDIN and STDOUT in COPY, and reads files by PostgreSQL's conventions.
	PostgresCopy
	// PostgresLookup resolves the names of functions, and the schema of a new object, as PostgreSQL does.
	PostgresLookup
	// BlindMerge applies the SELECT policies of a MERGE's target only if the statement reads its columns.
	BlindMerge
	// HashedPasswords recognizes a password that has the form of an MD5 hash.
	HashedPasswords
	// PostgresRequests reads ? as an operator, and leaves a request of several statements to the server.
	PostgresRequests

	// PostgresClient is what PostgreSQL's protocol switches, whatever the profile.
	PostgresClient Set = PostgresCatalog<<iota - PostgresCatalog
)

// The profiles.
const (
	Skein      Set = 0
	PostgreSQL     = NumericRules | ValueRules
	DuckDB         = DuckDBDialect | DuckDBExpressions | FloatDivision | PreserveNames
)

// ProfileSetting names the setting that chooses a profile.
const ProfileSetting = "skein.profile"

// Profile returns the profile with a name in lower case.
func Profile(name string) (_ Set, known bool) {
	switch name {
	case "postgresql":
		return PostgreSQL, true
	case "duckdb":
		return DuckDB, true
	}
	return Skein, name == "skein"
}

// Text has the behaviors that belong to a text of SQL, and that a profile chooses. The others belong to the client.
const Text = PostgreSQL | DuckDB

// Has reports whether s has any of some behaviors.
func (s Set) Has(behaviors Set) bool { return s&behaviors != 0 }

// With returns s with some behaviors turned on or off.
func (s Set) With(behaviors Set, on bool) Set {
	if on {
		return s | behaviors
	}
	return s &^ behaviors
}

// WithDialect returns s with all that DuckDB's dialect means to a session turned on or off.
func (s Set) WithDialect(duckDB bool) Set {
	return s.With(DuckDBDialect|DuckDBExpressions|KeywordColumns, duckDB)
}

// WithPart returns s with some behaviors as they are in another set.
func (s Set) WithPart(behaviors, from Set) Set { return s&^behaviors | from&behaviors }

// Numerics returns the numeric rules in the form that the catalog stores.
func (s Set) Numerics() catalog.NumericRules {
	if s.Has(PostgresNumerics) {
		return catalog.PostgreSQLNumerics
	}
	return catalog.SkeinNumerics
}

// WithNumerics reverses Numerics.
func (s Set) WithNumerics(rules catalog.NumericRules) Set {
	return s.With(NumericRules, rules == catalog.PostgreSQLNumerics)
}
