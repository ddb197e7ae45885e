package consumername

import (
	"slices"
	"strings"
)

// The parts of the names of the tables that hold values of records.
const (
	RejectsSuffix  = "_rejects"
	MovedPrefix    = "skein_moved_"
	VersionsPrefix = "skein_versions_"
)

// Protected is a kind of table that holds values of a consumer's target. The target's policies cannot filter its rows,
// so the server hides it from the roles that they restrict.
type Protected struct {
	Prefix, Suffix string
	// Columns tell the table from one that a user has given such a name.
	Columns []string
	// Values, if set, is the only column with values. A consumer that the policies restrict may read the others.
	Values string
}

// ProtectedKinds lists all kinds.
var ProtectedKinds = []Protected{
	{Suffix: RejectsSuffix, Columns: []string{"topic", "partition", "record_offset", "checksum"}},
	{Prefix: MovedPrefix, Values: "old_values"},
	{Prefix: VersionsPrefix},
}

// HasOpenColumns reports whether a table of some name may be hidden only in part. See Protected.Values.
func HasOpenColumns(name string) bool {
	return slices.ContainsFunc(ProtectedKinds, func(p Protected) bool {
		_, named := p.Stem(name)
		return named && p.Values != ""
	})
}

// Name returns the name of a target's table of this kind.
func (p Protected) Name(target string) string { return Companion(target, p.Prefix, p.Suffix) }

// Stem reverses Name, except for the hash in a long name. It reports false for a name of another kind.
func (p Protected) Stem(name string) (string, bool) {
	name, prefixed := strings.CutPrefix(name, p.Prefix)
	name, suffixed := strings.CutSuffix(name, p.Suffix)
	return name, prefixed && suffixed
}
