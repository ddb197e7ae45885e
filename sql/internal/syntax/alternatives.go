package syntax

import (
	"regexp"
	"strings"
)

// Hints that say what to use instead of a feature that Skein lacks.
const (
	TextSearchHint = "Skein has no full-text search. Match text with ILIKE or a regular expression, as in body ~* 'word'."
	databasesHint  = "A cluster has one database, skein. Use a schema instead, or start another server."
	partitionsHint = "Use one table, which Skein divides into tablets by itself. To copy a partitioned table from PostgreSQL, run skein mirror --once."
	triggersHint   = "Use a default, a generated column, a check or a foreign key's action. To react to writes, read changes() from a client."
)

// alternatives matches the constructs that Reporter.Unsupported names.
var alternatives = []struct {
	construct *regexp.Regexp
	hint      string
}{
	{regexp.MustCompile(`\bTRIGGER\b|^type (event_)?trigger$`), triggersHint},
	{regexp.MustCompile(`\bTEXT SEARCH\b|^type (tsvector|tsquery|regconfig)$`), TextSearchHint},
	{regexp.MustCompile(`^the statement (CREATE|DROP) DATABASE$`), databasesHint},
	{regexp.MustCompile(`^PARTITION (OF|BY LIST)$|(AT|DE)TACH PARTITION`), partitionsHint},
	{regexp.MustCompile(`^type macaddr8?$`), "Store the address as text."},
}

// alternativeTo returns the hint for an unsupported construct, or "".
func alternativeTo(construct string) string {
	for _, a := range alternatives {
		if a.construct.MatchString(construct) {
			return a.hint
		}
	}
	return ""
}

// IsTextSearch reports whether PostgreSQL's full-text search has a function or an operator of this name.
func IsTextSearch(name string) bool {
	switch name {
	case "@@", "setweight", "ts_rank", "ts_rank_cd", "ts_headline", "ts_rewrite", "ts_lexize":
		return true
	}
	return strings.HasSuffix(name, "to_tsvector") || strings.HasSuffix(name, "to_tsquery")
}
