package consensus

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4"

	"skein/consensus/internal/consensustest"
	"skein/internal/metastore"
)

// dragonboat's static registry panics when a membership change puts a replica on a different node than it has recorded.
func TestReplicaIDOnTwoNodes(t *testing.T) {
	t.Parallel()
	c := newMoveCase(t, 3, 1, nil)
	tablet, _ := c.described()
	own := tablet.Replicas[0].Node
	host := c.nodes[own].Host()
	r, _ := host.replicas.get(c.tablet)
	first, second := own%3+1, (own+1)%3+1
	const stranger = 1 << 20
	host.registry.Add(r.id, stranger, host.book.Target(first))
	if _, err := r.retry(consensustest.Context(t), repairTimeout, func(d time.Duration) (*dragonboat.RequestState, error) {
		return host.raft.RequestAddNonVoting(r.id, stranger, host.book.Target(second), 0, d)
	}); err != nil {
		t.Fatal(err)
	}
	if address, _, err := host.registry.Resolve(r.id, stranger); address != c.members[second].RaftAddress {
		t.Errorf("the member is at %q, %v", address, err)
	}
	c.insert(5000)
}

func TestDroppedTabletsLeaveTheRegistry(t *testing.T) {
	t.Parallel()
	c := newMoveCase(t, 3, 3, nil)
	tablet, _ := c.described()
	known := func(n *Node) bool {
		for _, member := range tablet.Replicas {
			if _, _, err := n.Host().registry.Resolve(uint64(c.tablet), member.ID); err == nil {
				return true
			}
		}
		return false
	}
	if !known(c.anyNode()) {
		t.Fatal("the replicas of a running tablet are unknown")
	}
	if _, err := c.anyNode().Meta().DropTable(consensustest.Context(t), metastore.DropTable{RequestID: "drop", ID: c.table.ID}); err != nil {
		t.Fatal(err)
	}
	for id, n := range c.nodes {
		c.eventually(n, func() bool { return !known(n) }, "node %d keeps the replicas of a dropped tablet", id)
	}
}
