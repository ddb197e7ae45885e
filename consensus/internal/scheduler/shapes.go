package scheduler

import (
	"maps"
	"slices"
	"time"

	"skein/catalog"
	"skein/consensus/placement"
	"skein/internal/metastore"
	"skein/internal/metastore/colocation"
	"skein/internal/metastore/membership"
)

const (
	// A table's size counts as steady while its rows change by at most 1/steadyDivisor.
	steadyDivisor = 32
	// sharedSkew is the multiple of the mean that one range of a grid may hold before the table loses its colocation.
	sharedSkew = 1.75
)

// shape summarizes the leaders' reports of a table that is spread over several tablets, or should be.
type shape struct {
	table  *catalog.Table
	policy metastore.SpreadPolicy
	size   metastore.Size
	leader []catalog.NodeID // by ordinal; 0 for unknown
	rows   []int64          // by ordinal
	// steady says that the row counts have been stable for long enough to be compared. The reports of one commit arrive
	// at different times.
	steady bool
	// spreads says that the table's tablets may be split to spread it. Those that CREATE TABLE declared may not.
	spreads bool
	// grid holds the tablet bounds that a hashed table should have, or is nil. onGrid says that the table has those
	// bounds.
	grid   colocation.Bounds
	onGrid bool
	// skewed says that the row counts of the grid's ranges differ too much.
	skewed bool
	// saturating says that the table is too much work for its few leaders.
	saturating bool
}

// observer follows the reports over time. It is for one goroutine.
type observer struct {
	timeout time.Duration // the time within which every node reports
	reports map[catalog.TabletID]metastore.TabletReport
	trends  map[catalog.TableID]trend
	// saturating is the last result of saturation.survey.
	saturating catalog.TableID
}

// trend records since when a table has had about the same number of rows.
type trend struct {
	rows   uint64
	since  time.Time
	skewed bool // when it was last steady
}

func newObserver(cfg Config) *observer { return &observer{timeout: cfg.BalanceEvery * 8 / 5} }

// observe returns the shapes of the visible and hidden tables, except those that are one small tablet.
func (o *observer) observe(snapshot *metastore.MetaSnapshot, gone map[catalog.NodeID]bool, now time.Time) []*shape {
	latest, reports := newLeadersReports(snapshot, gone), map[catalog.TabletID]metastore.TabletReport{}
	successors := map[catalog.TabletID]bool{}
	for _, s := range snapshot.Successors {
		for _, id := range s.Followers {
			successors[id] = true
		}
	}
	tables := slices.Clone(snapshot.Tables)
	for _, h := range snapshot.Hidden {
		tables = append(tables, h.Table)
	}
	policy, _ := snapshot.SpreadPolicy(&catalog.Table{})
	var shapes []*shape
	trends := map[catalog.TableID]trend{}
	for _, t := range tables {
		if len(t.Tablets) == 1 {
			if r, leader := latest.of(t.Tablets[0].ID); leader != 0 && policy.Weight(metastore.Size{Rows: uint64(r.Rows), Bytes: uint64(r.Bytes)}) < 1 {
				continue
			}
		}
		s := &shape{table: t, saturating: t.ID == o.saturating}
		s.policy, s.spreads = snapshot.SpreadPolicy(t)
		if s.saturating {
			s.policy = s.policy.Wide()
		}
		complete := true
		for i := range t.Tablets {
			id := t.Tablets[i].ID
			report, leader := latest.of(id)
			ok := leader != 0
			if !ok { // The leader has changed, so use the previous report.
				report, ok = o.reports[id]
			}
			if ok {
				reports[id] = report
			}
			complete = complete && ok
			s.spreads = s.spreads && (len(t.Tablets) == 1 || t.Keyless() || successors[id] || inherited(t, &t.Tablets[i]))
			s.size = s.size.Plus(metastore.Size{Rows: uint64(report.Rows), Bytes: uint64(report.Bytes)})
			s.rows, s.leader = append(s.rows, report.Rows), append(s.leader, leader)
		}
		if len(t.Tablets) < 2 && policy.Weight(s.size) < 1 {
			continue
		}
		last, seen := o.trends[t.ID]
		same := complete && seen && max(s.size.Rows, last.rows)-min(s.size.Rows, last.rows) <= last.rows/steadyDivisor
		if !seen || !same && complete && !metastore.HasSplitOrMerge(snapshot, t.ID) { // The targets of a job report while they are being filled.
			last.rows, last.since = s.size.Rows, now
		}
		s.steady = len(t.Tablets) == 1 || same && now.Sub(last.since) >= o.timeout
		s.skewed = last.skewed
		shapes, trends[t.ID] = append(shapes, s), last
	}
	chooseGrids(shapes)
	for _, s := range shapes {
		last := trends[s.table.ID]
		last.skewed = s.skewed
		trends[s.table.ID] = last
	}
	o.reports, o.trends = reports, trends
	return shapes
}

// inherited reports whether a restore or a rewrite took a tablet's bounds from a table that had spread.
func inherited(t *catalog.Table, tablet *catalog.Tablet) bool {
	return !t.Keyless() && tablet.Added != 0
}

// leadersReports finds the last reports of tablets.
type leadersReports []nodeReport

type nodeReport struct {
	node    catalog.NodeID
	gone    bool
	tablets []metastore.TabletReport
}

func newLeadersReports(snapshot *metastore.MetaSnapshot, gone map[catalog.NodeID]bool) (all leadersReports) {
	for _, node := range slices.Sorted(maps.Keys(snapshot.Reports)) {
		all = append(all, nodeReport{node, gone[node], snapshot.Reports[node]})
	}
	return all
}

// of returns a tablet's report and the node that made it, or 0. The report of a node that is gone counts only if no other
// node leads the tablet.
func (l leadersReports) of(id catalog.TabletID) (report metastore.TabletReport, leader catalog.NodeID) {
	for _, n := range l {
		if r, ok := membership.FindReport(n.tablets, id); ok && (!n.gone || leader == 0) {
			report, leader = r, n.node
		}
	}
	return report, leader
}

// heldGrid returns the finest grid whose bounds a hashed table has, or 1. A saturated leader splits only its own range by
// the full grid. The table then counts as having that grid, so the other leaders follow.
func (s *shape) heldGrid() int {
	buckets, bounds, grids := s.table.Partitioning.Buckets, colocation.BoundsOf(s.table), s.policy.Grids()
	held, full := 1, slices.Max(grids)
	if s.saturating {
		return full
	}
	for _, n := range grids {
		if bounds.Contains(colocation.Grid(buckets, n)) {
			held = n
		}
	}
	if !s.policy.MidSized(s.size) {
		return held
	}
	fine, low := colocation.Grid(buckets, full), uint32(0)
	for _, high := range append(colocation.Grid(buckets, held), buckets) {
		if inside := fine.Inside(low, high); len(inside) > 0 && bounds.Contains(inside) {
			return full
		}
		low = high
	}
	return held
}

// familyGrid returns the grid that colocates the tables of a family, up to the parts of one split. Unless all of them are
// mid-sized, it suits their total size, so that they are not concentrated on a few workers.
func familyGrid(family []*shape) int {
	var total metastore.Size
	grid, midSized := 1, true
	for _, s := range family {
		total, midSized = total.Plus(s.size), midSized && s.policy.MidSized(s.size)
		grid = max(grid, s.policy.Grid(s.size), s.heldGrid())
	}
	if !midSized {
		grid = max(grid, family[0].policy.Grid(total))
	}
	return min(grid, catalog.MaxSplitParts)
}

// chooseGrids assigns a grid to each hashed table that spreads.
func chooseGrids(shapes []*shape) {
	families := map[string][]*shape{}
	for _, s := range shapes {
		if s.spreads && s.table.Partitioning.Buckets > 1 && s.policy.Grid(s.size) > 1 {
			family := colocation.Family(s.table)
			families[family] = append(families[family], s)
		}
	}
	for _, family := range families {
		shared := familyGrid(family)
		for _, s := range family {
			// A table that has shrunk keeps its grid.
			s.grid = colocation.Grid(s.table.Partitioning.Buckets, max(shared, s.policy.Grid(s.size), s.heldGrid()))
			s.onGrid = colocation.BoundsOf(s.table).Contains(s.grid)
			if !s.onGrid || !s.steady {
				continue
			}
			rows := make([]int64, s.grid.Ranges())
			for i := range s.table.Tablets {
				rows[s.grid.Range(s.table.Tablets[i].BucketLow)] += s.rows[i]
			}
			most := sharedSkew
			if usesAll := len(rows) == s.policy.Workers || s.policy.MidSized(s.size); len(family) == 1 && usesAll && s.policy.Wide().Large(s.size) {
				most = placement.MostShare
			}
			s.skewed = float64(slices.Max(rows)) > most*float64(s.size.Rows)/float64(len(rows))
			if s.skewed { // Its tablets are cut by rows, which takes one for each worker.
				s.policy = s.policy.Wide()
			}
		}
	}
}

// role holds a tablet's fields of placement.Tablet for balance within its table and for colocation.
type role struct {
	set, anchor catalog.TabletID
	weight      int64
	fixed       bool
}

// rolesOf returns the roles of the tablets of all tables that have several.
func rolesOf(shapes []*shape) map[catalog.TabletID]role {
	roles := map[catalog.TabletID]role{}
	var members []colocation.Member
	spread := map[*catalog.Table]bool{}
	for _, s := range shapes {
		t := s.table
		if len(t.Tablets) < 2 {
			continue
		}
		// Row counts do not matter if each tablet can have its own worker.
		byRows := len(t.Tablets) > s.policy.Workers && s.policy.Weight(s.size) >= 1
		for i := range t.Tablets {
			r := role{set: t.Tablets[0].ID, weight: 1, fixed: byRows && !s.steady}
			if byRows {
				r.weight = max(s.rows[i], 1)
			}
			roles[t.Tablets[i].ID] = r
		}
		switch {
		case t.Partitioning.Buckets == 0 || s.onGrid && s.skewed && len(t.Tablets) > s.grid.Ranges():
		case s.onGrid:
			members, spread[t] = append(members, colocation.Member{Table: t, Grid: s.grid}), true
		default:
			members = append(members, colocation.Member{Table: t})
		}
	}
	if len(members) > 0 {
		for _, g := range colocation.Groups(members, shapes[0].policy.Workers) {
			if len(g.Tables) > 1 || spread[g.Tables[0]] {
				anchorGroup(g, roles)
			}
		}
	}
	return roles
}

// anchorGroup makes a placement unit of each range of a colocation group. The anchors belong to the table that has been
// unchanged the longest, so a table that joins the group moves to the others. A unit's weight is its number of buckets.
func anchorGroup(g *colocation.Group, roles map[catalog.TabletID]role) {
	first := g.Tables[0]
	for _, t := range g.Tables {
		if max(t.Layout, t.Version) < max(first.Layout, first.Version) {
			first = t
		}
	}
	width := func(t *catalog.Tablet) int64 { return int64(t.BucketHigh - t.BucketLow) }
	anchors, weights := make([]*catalog.Tablet, g.Bounds.Ranges()), make([]int64, g.Bounds.Ranges())
	for i := range first.Tablets {
		tablet := &first.Tablets[i]
		at := g.Bounds.Range(tablet.BucketLow)
		weights[at] += width(tablet)
		if anchors[at] == nil || width(tablet) > width(anchors[at]) {
			anchors[at] = tablet
		}
	}
	for _, t := range g.Tables {
		for i := range t.Tablets {
			roles[t.Tablets[i].ID] = role{anchor: anchors[g.Bounds.Range(t.Tablets[i].BucketLow)].ID}
		}
	}
	for at, anchor := range anchors {
		roles[anchor.ID] = role{set: anchors[0].ID, weight: weights[at]}
	}
}
