// Package ownchanges plans for a volatile function that reads a table which its statement changes.
//
// In PostgreSQL, each call sees the rows that the statement has changed so far. Skein inlines the function, and so
// evaluates all calls at once, on the statement's snapshot. Influence yields the queries that prove both results equal.
// Where they are not, a Loop runs the statement row by row.
package ownchanges

import (
	"math"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// Tables names tables whose rows only the gateway has. The zero value is ready to use.
type Tables struct{ count int }

// New returns a table with an id below those that the binder gives to the results of WITH.
func (s *Tables) New(fields []arrow.Field) *catalog.Table {
	s.count++
	t := &catalog.Table{ID: catalog.TableID(math.MaxInt64/2 - s.count), Schema: "changed", Name: "rows", System: true}
	for i, f := range fields {
		t.Columns = append(t.Columns, catalog.Column{Name: "c" + strconv.Itoa(i), Type: f.Type, Nullable: f.Nullable})
	}
	return t
}

// Changes has the tables in which a statement records what it has done to one stored table.
type Changes struct {
	// Removed has the tablet and the id of each row that was deleted or replaced.
	Removed *catalog.Table
	// Added has the columns of each new row, and then the tablet and the id of the row that it replaces, which may be NULL.
	Added *catalog.Table
}

// NewChanges returns the Changes of a table.
func (s *Tables) NewChanges(t *catalog.Table) Changes {
	location := []arrow.Field{{Type: catalog.BigInt, Nullable: true}, {Type: catalog.BigInt, Nullable: true}}
	return Changes{Removed: s.New(location), Added: s.New(append(t.ArrowSchema().Fields(), location...))}
}

// stored returns the removed rows of a scan for a semi join, and the others for an anti join. Each ends with its location.
func (c Changes) stored(scan *planner.Scan, kind planner.JoinKind) planner.Node {
	located, n := *scan, len(scan.Projection)
	located.Projection = slices.Concat(scan.Projection, []int{planner.TabletColumn, planner.RowIDColumn})
	return &planner.Join{
		Kind: kind, Left: &located, Right: &planner.Scan{Table: c.Removed, Alias: scan.Alias, Projection: ordinals(2)},
		On: []planner.JoinKey{{Left: n, Right: 0}, {Left: n + 1, Right: 1}},
	}
}

// added returns the new rows of a scan, with the columns of stored.
func (c Changes) added(scan *planner.Scan) planner.Node {
	n := len(scan.Table.Columns)
	columns := slices.Concat(scan.Projection, []int{planner.TabletColumn, planner.RowIDColumn})
	for i, at := range columns { // TABLESAMPLE scans the location too.
		switch at {
		case planner.TabletColumn:
			columns[i] = n
		case planner.RowIDColumn:
			columns[i] = n + 1
		}
	}
	return filtered(&planner.Scan{Table: c.Added, Alias: scan.Alias, Projection: columns}, scan.Filter)
}

// Reads has the Changes that the scans of volatile functions should see. The binder gives each such scan its own copy of
// the table's columns, whose address is the key.
type Reads map[*catalog.Column]Changes

// Add registers the scan that has a table from the binder.
func (r Reads) Add(scanned *catalog.Table, changes Changes) { r[&scanned.Columns[0]] = changes }

// of returns the Changes of a node, if it is such a scan.
func (r Reads) of(n planner.Node) (*planner.Scan, Changes, bool) {
	scan, ok := n.(*planner.Scan)
	if !ok || len(scan.Table.Columns) == 0 {
		return nil, Changes{}, false
	}
	changes, ok := r[&scan.Table.Columns[0]]
	return scan, changes, ok
}

// Overlay returns a plan whose volatile functions see the changes.
func (r Reads) Overlay(root planner.Node) planner.Node {
	return replace(root, func(n planner.Node) planner.Node {
		scan, changes, ok := r.of(n)
		if !ok {
			return nil
		}
		return shapedLike(scan, &planner.Union{Branches: []planner.Node{changes.stored(scan, planner.AntiJoin), changes.added(scan)}})
	})
}

// Further returns queries that are empty unless a plan, which has changed one row, finds another once its functions see
// that change. replaced says that the change was to a stored row, whose location the plan's rows begin with. New rows
// have no identity, and are only counted.
func (r Reads) Further(root planner.Node, changes Changes, replaced bool) []planner.Node {
	rows, shared := unwrap(r.Overlay(root))
	if p, ok := rows.(*planner.Project); ok && replaced {
		rows = &planner.Join{
			Kind: planner.AntiJoin, Left: &planner.Project{Input: p.Input, Exprs: p.Exprs[:2], Names: p.Names[:2]},
			Right: &planner.Scan{Table: changes.Removed, Alias: changes.Removed.Name, Projection: ordinals(2)},
			On:    []planner.JoinKey{{Left: 0, Right: 0}, {Left: 1, Right: 1}},
		}
	} else {
		for ; ok; p, ok = rows.(*planner.Project) { // The values may draw from sequences, and do not matter.
			rows = p.Input
		}
		rows = &planner.Limit{Input: rows, Offset: 1, Limit: 1}
	}
	if shared.contains(rows, isVolatile) {
		return r.Influence(root, replaced, nil)
	}
	return []planner.Node{shared.wrap(&planner.Limit{Input: pattern{rows: rows}.project(nil).rows, Limit: 1})}
}
