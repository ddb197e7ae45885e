package rewrite

import (
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// The join search predicts how the distributor will bring the inputs of each join together, and
// adds the work of that exchange to the join's own. A wrong prediction costs time only.

// cluster is what the optimizer knows of the workers that will run one query.
type cluster struct {
	// opens reports whether all workers can run what is behind a gate.
	opens   func(compat.Gate) bool
	workers func() int
	// unread has the names of the stored columns that nothing but conditions reads. Joins are ordered before columns
	// are pruned, and names identify columns well enough for a cost.
	unread func() map[string]bool
}

// newCluster asks the metadata for the workers when a rule first needs them. Metadata that is no
// planner.WorkerCounter has one.
func newCluster(metadata logical.Metadata, root logical.Node) *cluster {
	return &cluster{
		workers: sync.OnceValue(func() int {
			if counter, ok := metadata.(interface{ WorkerCount() int }); ok {
				return max(counter.WorkerCount(), 1)
			}
			return 1
		}),
		opens: func(g compat.Gate) bool {
			gates, ok := metadata.(interface{ Open(compat.Gate) bool })
			return ok && gates.Open(g)
		},
		unread: sync.OnceValue(func() map[string]bool { return unreadColumns(root) }),
	}
}

func unreadColumns(root logical.Node) map[string]bool {
	unread := make(map[string]bool)
	note := func(scan *logical.Scan, value bool) {
		for _, f := range logical.OutputFields(scan) {
			unread[f.Name] = value
		}
	}
	withoutConditions := logical.MapNodes(root, func(n logical.Node) logical.Node {
		switch n := n.(type) {
		case *logical.Filter:
			return n.Input
		case *logical.Scan:
			note(n, true)
			return unfiltered(n)
		}
		return n
	})
	eachScan(pruneColumns(withoutConditions), func(scan *logical.Scan) { note(scan, false) })
	return unread
}

func eachScan(n logical.Node, visit func(*logical.Scan)) {
	if scan, ok := n.(*logical.Scan); ok {
		visit(scan)
	}
	for _, in := range n.Inputs() {
		eachScan(in, visit)
	}
}

// classSet is a set of the first 64 classes of equal columns that link the leaves of a joinSearch.
type classSet uint64

// distribution says where the rows of a join's input are. With at most one worker, it is zero.
type distribution struct {
	workers int
	hashed  classSet // the classes whose hash chooses a row's worker; 0 if none do
	// buckets and tablets describe the table whose layout the hash follows. They are 0 for an exchange's.
	buckets uint32
	tablets int
	ranged  catalog.TableID // the table whose key ranges take the place of the hash, or 0
}

// within reports whether rows that are equal in keys are on one worker.
func (d distribution) within(keys classSet) bool { return d.hashed != 0 && d.hashed&^keys == 0 }

// usefulFor drops a hash partitioning that no join on the open classes can use.
func (d distribution) usefulFor(open classSet) distribution {
	if d.within(open) {
		return d
	}
	return distribution{workers: d.workers}
}

// movement is the part of a joinSearch that costs exchanges.
type movement struct {
	leaves  []distribution // by position
	widths  []float64      // by position: sent bytes of the columns that are read above the joins
	keys    []joinClass    // by bit of a classSet
	checked []heldColumn
}

// joinClass is an equivalence class, which exchanges must carry until all its leaves are joined.
type joinClass struct {
	leaves  leafSet
	width   float64
	read    bool // above the joins
	filters bool // it has runtime filters
}

// heldColumn is a column that exchanges must carry until the leaves of a condition are joined.
type heldColumn struct {
	leaf, until leafSet
	width       float64
}

// newMovement returns nil if all leaves of a search are on one worker.
func newMovement(s *joinSearch) *movement {
	c := s.region.cluster
	if c == nil || c.workers() < 2 {
		return nil
	}
	r, m := s.region, &movement{widths: make([]float64, len(s.leaves))}
	leafOf := make([]leafSet, len(r.columns)) // 0 for the columns of other searches
	for i, part := range s.leaves {
		for _, g := range part.columns {
			leafOf[g] = 1 << i
		}
	}
	widthOf := func(g int) float64 { return r.leaves[r.columns[g].leaf].est.Columns[r.columns[g].local].SentWidth() }
	read := func(g int) bool { return r.columns[g].field.Name != "" && !c.unread()[r.columns[g].field.Name] }

	classOf := make(map[int]classSet) // by global column
	for _, members := range r.classes.all() {
		if len(members) == 0 || leafOf[members[0]] == 0 || len(m.keys) == 64 {
			continue
		}
		class := joinClass{width: widthOf(members[0]), read: slices.ContainsFunc(members, read), filters: hasRuntimeFilter(r.columns[members[0]].field.Type)}
		for _, g := range members {
			class.leaves |= leafOf[g]
			classOf[g] = 1 << len(m.keys)
		}
		m.keys = append(m.keys, class)
	}
	until := make(map[int]leafSet) // by global column
	for _, cond := range s.conds {
		var columns []int
		var leaves leafSet
		logical.Walk(cond, func(e logical.Expr) {
			if c, ok := e.(*logical.Column); ok {
				columns, leaves = append(columns, c.Index), leaves|leafOf[c.Index]
			}
		})
		for _, g := range columns {
			until[g] |= leaves
		}
	}
	for g, leaf := range leafOf {
		switch {
		case leaf == 0 || classOf[g] != 0:
		case read(g):
			m.widths[leaf.first()] += widthOf(g)
		case until[g] != 0:
			m.checked = append(m.checked, heldColumn{leaf, until[g], widthOf(g)})
		}
	}
	for _, part := range s.leaves {
		m.leaves = append(m.leaves, distributionOf(part, classOf, c.workers()))
	}
	if !slices.ContainsFunc(m.leaves, func(d distribution) bool { return d.workers > 1 }) {
		return nil
	}
	return m
}

func hasRuntimeFilter(dt arrow.DataType) bool {
	id := catalog.PhysicalType(dt).ID()
	return arrow.IsInteger(id) || id == arrow.DATE32 || id == arrow.TIMESTAMP || id == arrow.DECIMAL64
}

// distributionOf predicts where the rows of a leaf are.
func distributionOf(leaf *component, classOf map[int]classSet, workers int) distribution {
	d := distribution{workers: workersOf(leaf.node, workers)}
	if d.workers == 1 {
		return d
	}
	columns, table := hashedBy(leaf.node)
	for c := 0; table == nil && c < len(leaf.columns); c++ {
		if ranged, class := leaf.est.Columns[c].RangedTable, classOf[leaf.columns[c]]; ranged != 0 && class != 0 {
			d.hashed, d.ranged = class, ranged
			return d
		}
	}
	for _, c := range columns {
		class := classOf[leaf.columns[c]]
		if class == 0 {
			return distribution{workers: d.workers}
		}
		d.hashed |= class
	}
	if d.hashed != 0 && table != nil {
		d.buckets, d.tablets = table.Partitioning.Buckets, len(table.Tablets)
	}
	return d
}

// workersOf returns how many of the workers compute a subtree.
func workersOf(n logical.Node, workers int) int {
	switch n := n.(type) {
	case *logical.Scan:
		if n.Files == nil {
			return min(max(len(n.Table.Tablets), 1), workers)
		}
		return workers
	case *logical.CommonScan:
		return workers
	case *logical.Aggregate:
		if len(n.GroupBy) == 0 {
			return 1
		}
	case *logical.Sort, *logical.Limit:
		return 1
	}
	most := 1
	for _, in := range n.Inputs() {
		most = max(most, workersOf(in, workers))
	}
	return most
}

// hashedBy returns the outputs whose hash chooses the worker of a subtree's rows, or none. table is
// the one whose layout they follow, or nil after an exchange.
func hashedBy(n logical.Node) (columns []int, table *catalog.Table) {
	var passed []int
	switch n := n.(type) {
	case *logical.Scan:
		if kind := n.Table.Partitioning.Kind; n.Files != nil || kind != catalog.Hash && kind != catalog.Tenant {
			return nil, nil
		}
		return positionsIn(n.Projection, n.Table.Partitioning.Columns), n.Table
	case *logical.Aggregate:
		columns, table = hashedBy(n.Input)
		if kept := positionsIn(n.GroupBy, columns); kept != nil || n.Partial {
			return kept, table
		}
		return sequence(0, len(n.GroupBy)), nil
	case *logical.Join:
		if !keepsLeft(n.Kind) {
			return nil, nil
		}
		return hashedBy(n.Left)
	case *logical.Filter, *logical.Project, *logical.Barrier:
		passed = logical.PassedColumns(n)
	default:
		return nil, nil
	}
	columns, table = hashedBy(n.Inputs()[0])
	return positionsIn(passed, columns), table
}

// keepsLeft reports whether each row of a join comes from a row of its left input.
func keepsLeft(kind logical.JoinKind) bool {
	return kind != logical.RightJoin && kind != logical.FullJoin
}

// positionsIn returns where each of the wanted values is in a list, or nil if one is missing.
func positionsIn(list, wanted []int) (positions []int) {
	for _, w := range wanted {
		at := slices.Index(list, w)
		if at < 0 {
			return nil
		}
		positions = append(positions, at)
	}
	return positions
}

// traits describe the rows in the join of a set of leaves.
type traits struct {
	width float64  // sent bytes of one
	open  classSet // the classes that link the set with other leaves
}

func (m *movement) traitsOf(set leafSet) (t traits) {
	for i, w := range m.widths {
		if set.overlaps(1 << i) {
			t.width += w
		}
	}
	for i, class := range m.keys {
		switch {
		case !class.leaves.overlaps(set):
		case class.leaves&^set != 0:
			t.width, t.open = t.width+class.width, t.open|1<<i
		case class.read:
			t.width += class.width
		}
	}
	for _, held := range m.checked {
		if held.leaf.overlaps(set) && held.until&^set != 0 {
			t.width += held.width
		}
	}
	return t
}

const (
	// sentBytesPerCost is how many bytes an exchange sends for the work of producing one row.
	sentBytesPerCost = 8
	// filterKeyBytes is the usual size of a runtime filter for each key.
	filterKeyBytes = 4
)

// sending is the work of sending rows of a width once.
func sending(rows uint64, width float64) float64 {
	return float64(rows) * (cost.RowOverhead + width) / sentBytesPerCost
}

// exchange is one way to bring the inputs of a join together.
type exchange struct {
	cost float64
	out  distribution
}

// exchanges appends the strategies for joining a build side with distribution b and a probe side with distribution p.
func (m *movement) exchanges(ways []exchange, build, probe *memoEntry, b, p distribution, joined uint64) []exchange {
	keys := build.open & probe.open
	if b == p && b.within(keys) {
		return append(ways, exchange{out: p})
	}
	built, probed := build.component.est.Rows, probe.component.est.Rows
	sendBuild, sendProbe := sending(built, build.width), sending(probed, probe.width)
	if m.filters(keys) && reduces(probed, max(built, joined), threshold.AwaitedSelectivity) {
		// Each worker of the probe side gets the build side's runtime filter, and sends only the matches.
		filters := float64(p.workers) * float64(built) * filterKeyBytes / sentBytesPerCost
		sendProbe = min(sendProbe, filters+sending(joined, probe.width))
	}
	if p.workers == 1 && b.workers == 1 || float64(built)*build.width <= float64(threshold.BroadcastBytes.Uint()) {
		copies := float64(p.workers)
		ways = append(ways, exchange{copies*sendBuild + (copies-1)*buildRowCost*float64(built), p})
	}
	if p.within(keys) {
		ways = append(ways, exchange{sendBuild, p})
	}
	if b.within(keys) && b.ranged == 0 {
		ways = append(ways, exchange{sendProbe, b})
	}
	return append(ways, exchange{sendBuild + sendProbe, distribution{workers: max(b.workers, p.workers), hashed: keys}})
}

// filters reports whether a join on keys has a runtime filter.
func (m *movement) filters(keys classSet) bool {
	for i := range m.keys {
		if keys&(1<<i) != 0 && m.keys[i].filters {
			return true
		}
	}
	return false
}
