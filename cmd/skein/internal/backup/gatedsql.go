package backup

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"sync"

	"skein/internal/base/compat"
	"skein/internal/exec/scalar"
	"skein/internal/metastore"
	"skein/internal/staging"
	"skein/sqlstate"
)

// gatedSQL matches the calls of the functions that release 0.5 lacks, the casts to inet and cidr, a switch that it cannot
// read, a chained call after a bracket, GLOB, and an alias in single quotes.
// A manifest is valid only with the format that this yields, so later releases must match the same names.
var gatedSQL = sync.OnceValue(func() *regexp.Regexp {
	names := slices.DeleteFunc(scalar.Names(), func(name string) bool {
		f := scalar.Lookup(name)
		return f.Gate != compat.NewerFunctions || f.Infix
	})
	const listings = `\b(duckdb_(columns|constraints|databases|extensions|functions|indexes|schemas|sequences|settings|tables|views)|` +
		`pragma_(database_list|database_size|platform|show_databases|show_tables|show_tables_expanded|version))\b|\bunresolved_view *\(|`
	const dialect = `expressions=duckdb|\] *\. *(\w+|\\"[^"]*") *\(|\bglob\b|~~~|\bas *'|`
	return regexp.MustCompile(`(?i)` + listings + dialect +
		`\b(inet|cidr|` + strings.Join(names, "|") + `) *\(|(:: *|\bas +|pg_catalog\.)(inet|cidr)\b|\b(inet|cidr) +'`)
})

// hasGatedSQL reports whether a catalog may use a network type, or a function that release 0.5 lacks. A restore binds no SQL,
// so the text decides. Before the finalization, such a name can only be a user's.
func hasGatedSQL(c *metastore.MetaSnapshot) bool {
	relations := slices.Concat(c.Tables, c.Views)
	if staging.HasNetworks(relations, c.Objects) {
		return true
	}
	if !c.Compatibility.Open(compat.NewerFunctions) {
		return false
	}
	definitions, _ := json.Marshal([]any{relations, c.Objects}) // Descriptors always encode.
	return gatedSQL().Match(bytes.ReplaceAll(bytes.ReplaceAll(definitions, []byte(`\n`), []byte(" ")), []byte(`\t`), []byte(" ")))
}

// checkGatedSQL refuses a restore that would take the way back to release 0.5 from its target.
func checkGatedSQL(source *metastore.MetaSnapshot, target compat.Cluster) error {
	if target.Open(compat.NewerFunctions) || !hasGatedSQL(source) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "the backup has types or functions of release 0.6, and the cluster's upgrade is not finalized").
		WithHint("Run skein admin upgrade finalize.")
}
