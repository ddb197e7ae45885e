package backup

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"sync"

	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
	"skein/sqlstate"
)

// functionsOfRelease06 are the scalar functions that release 0.6 has added. The list is part of format 5, and must never change.
const functionsOfRelease06 = `inet|cidr|abbrev|broadcast|family|host|hostmask|inet_merge|inet_same_family|masklen|netmask|network|set_masklen|` +
	`url_decode|url_encode|url_extract_fragment|url_extract_host|url_extract_parameter|url_extract_path|url_extract_port|` +
	`url_extract_protocol|url_extract_query|uuidv4|uuidv7`

// gatedSQL matches the calls of the functions that release 0.5 lacks, the casts to inet and cidr, a switch that it cannot
// read, a chained call after a bracket, GLOB, and an alias in single quotes. It must never change either: see formatOf.
var gatedSQL = sync.OnceValue(func() *regexp.Regexp {
	const listings = `\b(duckdb_(columns|constraints|databases|extensions|functions|indexes|schemas|sequences|settings|tables|views)|` +
		`pragma_(database_list|database_size|platform|show_databases|show_tables|show_tables_expanded|version))\b|\bunresolved_view *\(|`
	const dialect = `expressions=duckdb|\] *\. *(\w+|\\"[^"]*") *\(|\bglob\b|~~~|\bas *'|`
	return regexp.MustCompile(`(?i)` + listings + dialect +
		`\b(` + functionsOfRelease06 + `) *\(|(:: *|\bas +|pg_catalog\.)(inet|cidr)\b|\b(inet|cidr) +'`)
})

// hasGatedSQL reports whether a catalog may use a network type, or a function that release 0.5 lacks. A restore binds no SQL,
// so the text decides. Before the finalization, such a name can only be a user's.
func hasGatedSQL(c *metastore.MetaSnapshot) bool {
	relations := slices.Concat(c.Tables, c.Views)
	if staging.HasNetworks(relations, c.Objects) {
		return true
	}
	if !hasVersion6(c.Compatibility) {
		return false
	}
	definitions, _ := json.Marshal([]any{relations, c.Objects}) // Descriptors always encode.
	return gatedSQL().Match(bytes.ReplaceAll(bytes.ReplaceAll(definitions, []byte(`\n`), []byte(" ")), []byte(`\t`), []byte(" ")))
}

// checkGatedSQL refuses a restore that would take the way back to release 0.5 from its target.
func checkGatedSQL(source *metastore.MetaSnapshot, target compat.Cluster) error {
	if hasVersion6(target) || !hasGatedSQL(source) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "the backup has types or functions of release 0.6, and the cluster's upgrade is not finalized").
		WithHint("Run skein admin upgrade finalize.")
}
