package historylimit

import (
	"cmp"
	"slices"

	"skein/catalog"
)

// Entry is the history of one table.
type Entry struct {
	Class Class
	// Table is nil unless the table is retired.
	Table *Table
	// Definitions has no Former if there are none. Since is when the last one was added, and stands for Grew.
	Definitions Definitions
	Since       uint64
}

// Ledger keeps totals of the history, so that Surplus need only see the classes that exceed a bound.
type Ledger struct {
	entries map[catalog.TableID]*Entry
	classes map[Class]*account
}

// account is the history of one class.
type account struct {
	totals
	commits         []*commit // by ended
	definitions     []*Entry  // by id
	definitionBytes int
}

// commit has the tables of a class that ended together.
type commit struct {
	totals
	ended uint64
	list  []*Table // by id
}

type totals struct{ tables, tablets, bytes int }

func (s *totals) add(t *Table, n int) {
	s.tables, s.tablets, s.bytes = s.tables+n, s.tablets+n*t.Tablets, s.bytes+n*t.Bytes
}

// NewLedger returns a Ledger without history.
func NewLedger() *Ledger {
	return &Ledger{entries: map[catalog.TableID]*Entry{}, classes: map[Class]*account{}}
}

// Put replaces the entry of a table, or removes it for nil.
func (l *Ledger) Put(id catalog.TableID, e *Entry) {
	if old := l.entries[id]; old != nil {
		l.count(id, old, -1)
		delete(l.entries, id)
	}
	if e != nil {
		l.count(id, e, 1)
		l.entries[id] = e
	}
}

// count adds an entry to its class if n is 1, and removes it if n is -1.
func (l *Ledger) count(id catalog.TableID, e *Entry, n int) {
	a := l.classes[e.Class]
	if a == nil {
		a = &account{}
		l.classes[e.Class] = a
	}
	if len(e.Definitions.Former) > 0 {
		a.definitionBytes += n * e.Definitions.Bytes
		a.definitions = toggle(a.definitions, e, func(other, _ *Entry) int { return cmp.Compare(other.Definitions.ID, id) })
	}
	if t := e.Table; t != nil {
		at, found := slices.BinarySearchFunc(a.commits, t.Ended, func(c *commit, ended uint64) int { return cmp.Compare(c.ended, ended) })
		if !found {
			a.commits = slices.Insert(a.commits, at, &commit{ended: t.Ended})
		}
		c := a.commits[at]
		a.add(t, n)
		c.add(t, n)
		c.list = toggle(c.list, t, func(other, _ *Table) int { return cmp.Compare(other.ID, id) })
		if len(c.list) == 0 {
			a.commits = slices.Delete(a.commits, at, at+1)
		}
	}
	if len(a.commits)+len(a.definitions) == 0 {
		delete(l.classes, e.Class)
	}
}

// toggle removes an element from a sorted list that has it, and otherwise inserts it.
func toggle[E any](list []E, e E, compare func(E, E) int) []E {
	at, found := slices.BinarySearchFunc(list, e, compare)
	if found {
		return slices.Delete(list, at, at+1)
	}
	return slices.Insert(list, at, e)
}

// Unretained returns the tables that have former definitions and a retention of 0, by id. It also reports whether a
// retired table has that retention.
func (l *Ledger) Unretained() (ids []catalog.TableID, retired bool) {
	for class, a := range l.classes {
		if class.Retention == 0 {
			retired = retired || a.tables > 0
			for _, e := range a.definitions {
				ids = append(ids, e.Definitions.ID)
			}
		}
	}
	slices.Sort(ids)
	return ids, retired
}

// Excessive returns a part of the history for which Surplus has the same result as for all of it.
func (l *Ledger) Excessive(now uint64) map[Class]*History {
	tablets, definitionBytes := 0, 0
	for _, a := range l.classes {
		tablets, definitionBytes = tablets+a.tablets-a.largest().tablets, definitionBytes+a.definitionBytes
	}
	all := map[Class]*History{}
	for class, a := range l.classes {
		var p History
		if free := a.largest(); tablets > MaxTablets || a.tables-free.tables > Each.Tables || a.tablets-free.tablets > Each.Tablets || a.bytes-free.bytes > Each.TableBytes {
			p.Tables = a.tablesWith(free)
		}
		if definitionBytes > MaxDefinitionBytes || a.definitionBytes > Each.DefinitionBytes {
			p.Definitions = make([]Definitions, len(a.definitions))
			for i, e := range a.definitions {
				p.Definitions[i] = e.Definitions
				p.Definitions[i].Grew = e.Since == now
			}
		}
		if len(p.Tables)+len(p.Definitions) > 0 {
			all[class] = &p
		}
	}
	return all
}

// largest returns the commit that counted leaves out.
func (a *account) largest() *commit {
	largest := &commit{}
	for _, c := range a.commits {
		if c.tablets >= largest.tablets {
			largest = c
		}
	}
	return largest
}

// tablesWith lists the retired tables. One stands for all those of the largest commit, of which none is ever chosen.
func (a *account) tablesWith(largest *commit) []Table {
	list := make([]Table, 0, a.tables-largest.tables+1)
	for _, c := range a.commits {
		if c == largest {
			list = append(list, Table{Ended: c.ended, Tablets: c.tablets})
			continue
		}
		for _, t := range c.list {
			list = append(list, *t)
		}
	}
	return list
}
