// Package pastsize bounds the history of the catalog: it chooses the retired tables and former
// definitions that must end before their time.
//
// Its functions are part of the meta group's state machine, so they are deterministic.
package pastsize

import (
	"cmp"
	"slices"

	"skein/catalog"
)

// The bounds are part of the replicated state. Changing one takes a new format of log entries.
const (
	// MaxTables, MaxTablets and MaxTableBytes bound the retired tables together.
	MaxTables     = 100
	MaxTablets    = 256
	MaxTableBytes = 1 << 20
	// loopTables is how many retired tables one name has before it counts as a loop.
	loopTables = 4
	// MaxDefinitions bounds the former definitions of one table, and MaxDefinitionBytes those of all.
	MaxDefinitions     = 100
	MaxDefinitionBytes = 512 << 10
)

// End says that the history of a table ends up to a timestamp.
type End struct {
	ID    catalog.TableID
	Until uint64
}

// Table is a retired table.
type Table struct {
	ID   catalog.TableID
	Name string
	// Ended is a commit timestamp. The tables of one statement or transaction share it.
	Ended          uint64
	Tablets, Bytes int
}

// SurplusTables chooses tables until the others are within the bounds. It takes the oldest. A name
// with more than loopTables goes first, so a loop that replaces one table displaces its own history.
//
// The tables of the commit with the most tablets do not count, so one DROP of any size can be undone.
// Those of the commit at now count, but are never chosen.
func SurplusTables(all []Table, now uint64) (ends []End) {
	tables := slices.SortedFunc(slices.Values(all), func(a, b Table) int { return cmp.Or(cmp.Compare(a.Ended, b.Ended), cmp.Compare(a.ID, b.ID)) })
	tabletsAt, largest := map[uint64]int{}, uint64(0)
	for _, t := range tables {
		if tabletsAt[t.Ended] += t.Tablets; tabletsAt[t.Ended] >= tabletsAt[largest] {
			largest = t.Ended
		}
	}
	tables = slices.DeleteFunc(tables, func(t Table) bool { return t.Ended == largest })
	named, tablets, bytes := map[string]int{}, 0, 0
	for _, t := range tables {
		named[t.Name]++
		tablets, bytes = tablets+t.Tablets, bytes+t.Bytes
	}
	for (len(tables) > MaxTables || tablets > MaxTablets || bytes > MaxTableBytes) && tables[0].Ended != now {
		at := 0
		for i, t := range tables {
			if t.Ended != now && named[t.Name] > max(named[tables[at].Name], loopTables) {
				at = i
			}
		}
		t := tables[at]
		named[t.Name]--
		tablets, bytes = tablets-t.Tablets, bytes-t.Bytes
		tables, ends = slices.Delete(tables, at, at+1), append(ends, End{t.ID, t.Ended})
	}
	return ends
}

// Definitions are the former definitions of one table, of which there is at least one.
type Definitions struct {
	ID     catalog.TableID
	Former []catalog.FormerDefinition
	// Bytes is the size of all of them. They count as equally large.
	Bytes int
}

// SurplusDefinitions chooses definitions until the others are within the bounds. It takes the oldest
// of the table whose definitions are largest together. It modifies tables.
func SurplusDefinitions(tables []Definitions) (ends []End) {
	bytes := 0
	shorten := func(d *Definitions) {
		share := d.Bytes / len(d.Former)
		ends = append(ends, End{d.ID, d.Former[0].Until})
		d.Former, d.Bytes, bytes = d.Former[1:], d.Bytes-share, bytes-share
	}
	for i := range tables {
		for bytes += tables[i].Bytes; len(tables[i].Former) > MaxDefinitions; {
			shorten(&tables[i])
		}
	}
	for bytes > MaxDefinitionBytes {
		at := 0
		for i := range tables {
			if tables[i].Bytes > tables[at].Bytes {
				at = i
			}
		}
		shorten(&tables[at])
	}
	return ends
}
