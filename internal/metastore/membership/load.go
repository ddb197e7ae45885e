package membership

import "skein/catalog"

// Load counts the replicas on each node, and those among them that are first in their tablet's list.
type Load map[catalog.NodeID]struct{ replicas, firsts int }

// Add counts the replicas of a table n times.
func (l Load) Add(t *catalog.Table, n int) {
	for i := range t.Tablets {
		for at, r := range t.Tablets[i].Replicas {
			on := l[r.Node]
			on.replicas, on.firsts = on.replicas+n, on.firsts+n*b2i(at == 0)
			l[r.Node] = on
		}
	}
}
