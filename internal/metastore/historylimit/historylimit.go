// Package historylimit limits the catalog's history. It chooses the retired tables and former definitions to discard
// before their retention ends.
//
// Its functions are part of the meta group's state machine, so they are deterministic.
package historylimit

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"skein/catalog"
)

// Bounds limit the history of one Class. They affect the replicated state, so a change needs a gate.
type Bounds struct {
	// Tables, Tablets and TableBytes bound the retired tables together.
	Tables, Tablets, TableBytes int
	// Definitions bounds the former definitions of one table, and DefinitionBytes those of all.
	Definitions, DefinitionBytes int
}

var (
	// Each applies to each class separately.
	Each = Bounds{Tables: 1000, Tablets: 2000, TableBytes: 4 << 20, Definitions: math.MaxInt, DefinitionBytes: 2 << 20}
	// Shared applies to all history together, until the gate compat.KeptHistory opens.
	Shared = Bounds{Tables: 100, Tablets: 256, TableBytes: 1 << 20, Definitions: 100, DefinitionBytes: 512 << 10}
)

const (
	// MaxTableBytes is the size of all retired tables from which on no table is created, and
	// MaxDefinitionBytes bounds all former definitions. Gateways must be able to read the metadata.
	MaxTableBytes      = 40 << 20
	MaxDefinitionBytes = 16 << 20
	// MaxTablets bounds all retired tablets, which take memory on the workers.
	MaxTablets = 8000
	// ReplicatedTablet is the weight of a tablet with several replicas. Its Raft group keeps running, while that of an
	// unreplicated tablet stops.
	ReplicatedTablet = 4
	// loopTables is how many retired tables one name has before it counts as a loop.
	loopTables = 4
)

// Class groups the history of one owner with one retention.
type Class struct {
	Owner     string
	Retention time.Duration
}

// History is the history of one class.
type History struct {
	Tables      []Table
	Definitions []Definitions
}

// Surplus chooses the retired tables and former definitions to discard after the commit at the timestamp now. It
// modifies all.
//
// A class that the commit has added to evicts its own history. Above a cluster-wide limit, the owner with the most
// history loses that with the shortest retention.
func Surplus(all map[Class]*History, now uint64) (tables, definitions []End) {
	endTables := func(p *History, b Bounds) {
		for _, end := range b.SurplusTables(p.Tables, now) {
			tables, p.Tables = append(tables, end), slices.DeleteFunc(p.Tables, func(t Table) bool { return t.ID == end.ID })
		}
	}
	var retired, grew bool
	for _, p := range all {
		if slices.ContainsFunc(p.Tables, func(t Table) bool { return t.Ended == now }) {
			retired = true
			endTables(p, Each)
		}
		if slices.ContainsFunc(p.Definitions, func(d Definitions) bool { return d.Grew }) {
			grew = true
			definitions = append(definitions, Each.SurplusDefinitions(p.Definitions)...)
		}
	}
	if retired {
		shrinkLargestOwner(all, (*History).tablets, MaxTablets, func(p *History, most int) {
			b := Each
			b.Tablets = most
			endTables(p, b)
		})
	}
	if grew {
		shrinkLargestOwner(all, (*History).definitionBytes, MaxDefinitionBytes, func(p *History, most int) {
			b := Each
			b.DefinitionBytes = most
			definitions = append(definitions, b.SurplusDefinitions(p.Definitions)...)
		})
	}
	byTime := func(a, b End) int { return cmp.Or(cmp.Compare(a.Until, b.Until), cmp.Compare(a.ID, b.ID)) }
	slices.SortFunc(tables, byTime)
	slices.SortFunc(definitions, byTime)
	return tables, definitions
}

// shrinkLargestOwner shrinks one owner's classes, shortest retention first, until the total is within a limit.
func shrinkLargestOwner(all map[Class]*History, size func(*History) int, bound int, shrink func(p *History, most int)) {
	excess, owned := -bound, map[string]int{}
	for class, p := range all {
		excess, owned[class.Owner] = excess+size(p), owned[class.Owner]+size(p)
	}
	if excess <= 0 {
		return
	}
	classes := slices.SortedFunc(maps.Keys(all), func(a, b Class) int {
		return cmp.Or(cmp.Compare(owned[b.Owner], owned[a.Owner]), cmp.Compare(a.Owner, b.Owner), cmp.Compare(a.Retention, b.Retention))
	})
	for _, class := range classes {
		if p := all[class]; excess > 0 && class.Owner == classes[0].Owner {
			before := size(p)
			shrink(p, max(before-excess, 0))
			excess -= before - size(p)
		}
	}
}

func (p *History) tablets() (n int) {
	for _, t := range counted(p.Tables) {
		n += t.Tablets
	}
	return n
}

func (p *History) definitionBytes() (n int) {
	for _, d := range p.Definitions {
		n += d.Bytes
	}
	return n
}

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
func (b Bounds) SurplusTables(all []Table, now uint64) (ends []End) {
	tables := counted(all)
	named, tablets, bytes := make(map[string]int, len(tables)), 0, 0
	for _, t := range tables {
		named[t.Name]++
		tablets, bytes = tablets+t.Tablets, bytes+t.Bytes
	}
	for (len(tables) > b.Tables || tablets > b.Tablets || bytes > b.TableBytes) && tables[0].Ended != now {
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

// counted returns the tables in the order of their ends, without those of the commit with the most tablets.
func counted(all []Table) []Table {
	tables := slices.Clone(all)
	slices.SortFunc(tables, func(a, b Table) int { return cmp.Or(cmp.Compare(a.Ended, b.Ended), cmp.Compare(a.ID, b.ID)) })
	tablets, most, largest := 0, 0, uint64(0)
	for i, t := range tables {
		if i > 0 && t.Ended != tables[i-1].Ended {
			tablets = 0
		}
		if tablets += t.Tablets; tablets >= most {
			most, largest = tablets, t.Ended
		}
	}
	return slices.DeleteFunc(tables, func(t Table) bool { return t.Ended == largest })
}

// Definitions are the former definitions of one table, of which there is at least one.
type Definitions struct {
	ID     catalog.TableID
	Former []catalog.FormerDefinition
	// Bytes is the size of all of them. They count as equally large.
	Bytes int
	// Grew says that the present commit has added one.
	Grew bool
}

// SurplusDefinitions chooses definitions until the others are within the bounds. It takes the oldest
// of the table whose definitions are largest together. It modifies tables.
func (b Bounds) SurplusDefinitions(tables []Definitions) (ends []End) {
	bytes := 0
	shorten := func(d *Definitions) {
		share := d.Bytes / len(d.Former)
		ends = append(ends, End{d.ID, d.Former[0].Until})
		d.Former, d.Bytes, bytes = d.Former[1:], d.Bytes-share, bytes-share
	}
	for i := range tables {
		for bytes += tables[i].Bytes; len(tables[i].Former) > b.Definitions; {
			shorten(&tables[i])
		}
	}
	for bytes > b.DefinitionBytes {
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
