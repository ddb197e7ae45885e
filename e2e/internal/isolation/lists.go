package isolation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// CheckLists returns an *Anomaly if the history violates snapshot isolation or real-time
// order. The history should end with a read of every list, which exposes lost writes.
//
// Each transaction has two events, its snapshot and its commit. The history is valid if
// the events have an order in which:
//
//   - a snapshot follows the commits that it sees, and precedes those that it misses;
//   - a writer's snapshot follows the commit of the list's previous writer;
//   - the events of a transaction follow those of all transactions that ended before it began.
//
// The reads of aborted transactions are checked too. A transaction of unknown outcome
// counts as committed if another one has read one of its elements.
func CheckLists(history []Transaction) error {
	c, err := newListChecker(history)
	if err != nil {
		return err
	}
	g := newGraph(2 * len(history))
	c.addDependencies(g)
	if cycle := g.cycle(); cycle != nil {
		return anomaly(DependencyCycle, "%s", c.describe(cycle))
	}
	c.addRealTime(g)
	if cycle := g.cycle(); cycle != nil {
		return anomaly(RealTimeCycle, "%s", c.describe(cycle))
	}
	return nil
}

// listChecker identifies transactions by their index in history.
type listChecker struct {
	given     []Transaction // for reports
	history   []Transaction // see expandSets
	writes    map[int]write // by element
	lists     map[int]*list // by key
	committed []bool
	serial    bool // a committed transaction is one event
}

// newListChecker returns the anomalies that need no graph.
func newListChecker(history []Transaction) (*listChecker, error) {
	c := &listChecker{given: history, history: expandSets(history), writes: map[int]write{}, lists: map[int]*list{}, committed: make([]bool, len(history))}
	for _, step := range []func() error{c.indexWrites, c.collectReads, c.checkOrders} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	return c, nil
}

type write struct {
	txn, key int
	undone   bool
	// previous and next are the neighbouring elements that the transaction appended to the key, or 0.
	previous, next int
}

// read is the content of a list in a transaction's snapshot.
type read struct {
	txn      int
	elements []int
}

type list struct {
	reads   []read
	longest read
	writers []int
}

func (c *listChecker) list(key int) *list {
	if c.lists[key] == nil {
		c.lists[key] = &list{}
	}
	return c.lists[key]
}

func (c *listChecker) indexWrites() error {
	for i, txn := range c.history {
		c.committed[i] = txn.Outcome == Committed
		last := map[int]int{}
		for _, op := range txn.Ops {
			if op.Element == 0 {
				continue
			}
			if _, ok := c.writes[op.Element]; ok {
				return fmt.Errorf("the history appends element %d twice", op.Element)
			}
			w := write{txn: i, key: op.Key, undone: op.Undone}
			if !op.Undone {
				w.previous = last[op.Key]
				if w.previous == 0 {
					l := c.list(op.Key)
					l.writers = append(l.writers, i)
				} else {
					previous := c.writes[w.previous]
					previous.next = op.Element
					c.writes[w.previous] = previous
				}
				last[op.Key] = op.Element
			}
			c.writes[op.Element] = w
		}
	}
	return nil
}

// collectReads removes a transaction's own appends from its reads. The rest must be the
// same in each of its reads of a key.
func (c *listChecker) collectReads() error {
	for i, txn := range c.history {
		own, snapshots := map[int][]int{}, map[int][]int{}
		for _, op := range txn.Ops {
			if op.Element != 0 {
				if !op.Undone {
					own[op.Key] = append(own[op.Key], op.Element)
				}
				continue
			}
			n := len(op.List) - len(own[op.Key])
			if n < 0 || !slices.Equal(op.List[n:], own[op.Key]) {
				return anomaly(InternalRead, "list %d does not end with the appends of %v", op.Key, txn)
			}
			seen := op.List[:n]
			if earlier, ok := snapshots[op.Key]; ok {
				if !slices.Equal(earlier, seen) {
					return anomaly(InternalRead, "list %d changes during %v", op.Key, txn)
				}
				continue
			}
			snapshots[op.Key] = seen
			if err := c.checkElements(op.Key, read{i, seen}); err != nil {
				return err
			}
			l := c.list(op.Key)
			l.reads = append(l.reads, read{i, seen})
			if len(seen) > len(l.longest.elements) {
				l.longest = read{i, seen}
			}
		}
	}
	return nil
}

// checkElements checks that a read consists of the complete appends of other transactions
// that may have committed. It marks those transactions as committed.
func (c *listChecker) checkElements(key int, r read) error {
	reader := c.history[r.txn]
	for i, element := range r.elements {
		w, ok := c.writes[element]
		switch {
		case !ok || w.key != key:
			return anomaly(GarbageRead, "element %d of list %d in %v", element, key, reader)
		case slices.Contains(r.elements[:i], element):
			return anomaly(DuplicateWrite, "element %d of list %d in %v", element, key, reader)
		case w.undone || c.history[w.txn].Outcome == Aborted:
			return anomaly(AbortedRead, "element %d of\n\t%v\nis read by\n\t%v", element, c.history[w.txn], reader)
		case w.txn == r.txn:
			return anomaly(InternalRead, "element %d is read before it is appended in %v", element, reader)
		case w.previous != 0 && (i == 0 || r.elements[i-1] != w.previous),
			w.next != 0 && (i+1 == len(r.elements) || r.elements[i+1] != w.next):
			return anomaly(IntermediateRead, "the appends to list %d of\n\t%v\nare torn in\n\t%v", key, c.history[w.txn], reader)
		}
		c.committed[w.txn] = true
	}
	return nil
}

// checkOrders checks that every read of a list is a prefix of the longest one.
func (c *listChecker) checkOrders() error {
	for _, key := range slices.Sorted(maps.Keys(c.lists)) {
		l := c.lists[key]
		for _, r := range l.reads {
			if !slices.Equal(r.elements, l.longest.elements[:len(r.elements)]) {
				return anomaly(IncompatibleOrder, "list %d in\n\t%v\nand\n\t%v", key, c.history[r.txn], c.history[l.longest.txn])
			}
		}
	}
	return nil
}

// snapshotOf and commitOf number the events of a transaction.
func snapshotOf(txn int) int { return 2 * txn }

func (c *listChecker) commitOf(txn int) int {
	if c.isOneEvent(txn) {
		return snapshotOf(txn)
	}
	return 2*txn + 1
}

func (c *listChecker) isOneEvent(txn int) bool { return c.serial && c.committed[txn] }

func (c *listChecker) addDependencies(g *graph) {
	for i := range c.history {
		if !c.isOneEvent(i) {
			g.add(snapshotOf(i), c.commitOf(i), "")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(c.lists)) {
		l := c.lists[key]
		name := fmt.Sprint("list ", key)
		if key < 0 {
			name = fmt.Sprint("row ", -key)
		}
		ww, wr, rw := "wrote "+name+" before", "wrote "+name+", as read by", "read "+name+" without the write of"
		var order []int // the writer of each element
		for _, element := range l.longest.elements {
			order = append(order, c.writes[element].txn)
		}
		// A committed append that nobody has read follows all that were read.
		unread := slices.DeleteFunc(slices.Clone(l.writers), func(txn int) bool { return !c.committed[txn] || slices.Contains(order, txn) })
		writersAt := func(position int) []int {
			if position < len(order) {
				return order[position : position+1]
			}
			return unread
		}
		for i, txn := range order {
			for _, next := range writersAt(i + 1) {
				if next != txn {
					g.add(c.commitOf(txn), snapshotOf(next), ww)
				}
			}
		}
		for _, r := range l.reads {
			if n := len(r.elements); n > 0 {
				g.add(c.commitOf(order[n-1]), snapshotOf(r.txn), wr)
			}
			for _, next := range writersAt(len(r.elements)) {
				if next != r.txn {
					g.add(snapshotOf(r.txn), c.commitOf(next), rw)
				}
			}
		}
	}
}

// addRealTime orders transactions that do not overlap. A chain of nodes, one for the end
// of each transaction, keeps the number of edges linear.
func (c *listChecker) addRealTime(g *graph) {
	type end struct {
		at        time.Duration
		txn, node int
	}
	ends := make([]end, len(c.history))
	for i, txn := range c.history {
		ends[i] = end{txn.Ended, i, g.addNode()}
	}
	slices.SortStableFunc(ends, func(a, b end) int { return cmp.Compare(a.at, b.at) })
	for i, e := range ends {
		if c.history[e.txn].Outcome == Committed {
			g.add(c.commitOf(e.txn), e.node, "ended before the start of")
		} else if ops := c.given[e.txn].Ops; len(ops) > 0 && ops[0].Element == 0 && !c.isOneEvent(e.txn) {
			// Only an answered read proves that the snapshot was taken in time.
			g.add(snapshotOf(e.txn), e.node, "took its snapshot before the start of")
		}
		if i > 0 {
			g.add(ends[i-1].node, e.node, "")
		}
	}
	for i, txn := range c.history {
		n, _ := slices.BinarySearchFunc(ends, txn.Began, func(e end, at time.Duration) int { return cmp.Compare(e.at, at) })
		if n > 0 {
			g.add(ends[n-1].node, snapshotOf(i), "")
		}
	}
}

func (c *listChecker) describe(cycle []edge) string {
	var text strings.Builder
	for _, e := range cycle {
		if e.label != "" {
			fmt.Fprintf(&text, "\n\t%v\n%s", c.given[e.from/2], e.label)
		}
	}
	return text.String() + " the first"
}
