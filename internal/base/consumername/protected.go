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
// so the server hides all of them from the roles that those policies restrict.
type Protected struct {
	Prefix, Suffix string
	// Columns tell the table from one that a user has given such a name.
	Columns []string
	// ReadBack says that a consumer stores wrong rows in its target unless it sees the rows of this table.
	ReadBack bool
}

// ProtectedKinds lists all kinds.
var ProtectedKinds = []Protected{
	{Suffix: RejectsSuffix, Columns: []string{"topic", "partition", "record_offset", "checksum"}},
	{Prefix: MovedPrefix, Columns: []string{"move_id", "old_values"}, ReadBack: true},
	{Prefix: VersionsPrefix, Columns: []string{"key_hash", "version"}, ReadBack: true},
}

// MayBeProtected reports whether a name fits one of the kinds.
func MayBeProtected(name string) bool {
	return slices.ContainsFunc(ProtectedKinds, func(p Protected) bool {
		_, named := p.Stem(name)
		return named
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
