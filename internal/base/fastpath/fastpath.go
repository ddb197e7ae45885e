// Package fastpath names the faster methods that operators choose at run time, by the order and the values of their rows.
// EXPLAIN (ANALYZE, VERBOSE) lists them, so that benchmarks and tests notice when a plan loses one.
package fastpath

// Set is a set of fast paths.
type Set uint32

// The fast paths. Workers send their numbers, so add new ones at the end.
const (
	// ArrayJoin indexes a build side by an array or a bitmap, without hashing.
	ArrayJoin Set = 1 << iota
	// ArrayGroups finds the groups of one integer key in an array.
	ArrayGroups
	// CodedGroups finds groups by the dictionary codes or the few values of their keys.
	CodedGroups
	// KeyRuns looks up only the first of consecutive rows with equal keys.
	KeyRuns
	// ClusteredGroups emits the groups of ordered rows before the hash table outgrows the cache.
	ClusteredGroups
	// RuntimeFilter drops rows by the keys of a join above.
	RuntimeFilter
	// JSONPaths reads paths of a jsonb column as columns.
	JSONPaths
	// NoJSONDocuments accompanies JSONPaths if the scan reads no whole document.
	NoJSONDocuments
)

var names = [...]string{
	"array join", "array groups", "coded groups", "key runs", "clustered groups", "runtime filter", "json paths", "no json documents",
}

// Names lists the paths in the set that this build knows.
func (s Set) Names() (list []string) {
	for i, name := range names {
		if s&(1<<i) != 0 {
			list = append(list, name)
		}
	}
	return list
}
