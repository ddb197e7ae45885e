package consensus

import (
	"testing"

	"github.com/lni/dragonboat/v4"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/internal/metastore"
)

// TestMetaMembershipConverges runs nextMemberChange against model groups that apply every change.
func TestMetaMembershipConverges(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := &metastore.MetaSnapshot{Settings: map[string]string{metastore.SettingMetaVoters: rapid.SampledFrom([]string{"1", "3", "5"}).Draw(r, "voters")}}
		m := &dragonboat.Membership{Nodes: map[uint64]string{}, NonVotings: map[uint64]string{}, Removed: map[uint64]struct{}{}}
		alive := map[uint64]bool{}
		n := rapid.IntRange(1, 8).Draw(r, "nodes")
		for i := 1; i <= n; i++ {
			state := rapid.SampledFrom([]metastore.NodeState{metastore.NodeActive, metastore.NodeActive, metastore.NodeDraining, metastore.NodeJoining, metastore.NodeRemoved}).Draw(r, "state")
			s.Nodes = append(s.Nodes, metastore.NodeInfo{ID: catalog.NodeID(i), State: state})
			alive[uint64(i)] = rapid.Bool().Draw(r, "alive")
			switch rapid.IntRange(0, 2).Draw(r, "member") {
			case 0:
				m.Nodes[uint64(i)] = ""
			case 1:
				m.NonVotings[uint64(i)] = ""
			}
		}
		s.Nodes[0].State, m.Nodes[1] = metastore.NodeActive, ""
		delete(m.NonVotings, 1)
		leader := uint64(1)
		alive[leader] = true
		before := len(m.Nodes)
		for step := range 50 {
			next := nextMemberChange(s, m, alive, leader)
			switch next.action {
			case memberNone:
				staying, allAlive := 0, true // except those that cannot be removed yet
				for id := range m.Nodes {
					if allAlive = allAlive && alive[id]; s.Nodes[id-1].State != metastore.NodeRemoved {
						staying++
					}
				}
				if allAlive && staying < len(m.Nodes) {
					r.Fatalf("a removed node keeps its vote among %v", m.Nodes)
				}
				if staying > max(before, 5) {
					r.Fatalf("%d vote", staying)
				}
				return
			case memberAdd:
				m.NonVotings[next.node] = ""
			case memberPromote:
				if !alive[next.node] || s.Nodes[next.node-1].State != metastore.NodeActive {
					r.Fatalf("node %d got a vote", next.node)
				}
				delete(m.NonVotings, next.node)
				m.Nodes[next.node] = ""
			case memberTransfer:
				leader = next.node
			case memberRemove:
				if _, votes := m.Nodes[next.node]; votes {
					well := 0
					for id := range m.Nodes {
						if alive[id] && id != next.node {
							well++
						}
					}
					if left := len(m.Nodes) - 1; well <= left/2 {
						r.Fatalf("%d of %d voters are there after node %d was removed", well, left, next.node)
					}
				}
				if s.Nodes[next.node-1].State != metastore.NodeRemoved {
					r.Fatalf("node %d was removed", next.node)
				}
				delete(m.Nodes, next.node)
				delete(m.NonVotings, next.node)
				m.Removed[next.node] = struct{}{}
			}
			if step == 49 {
				r.Fatal("it does not settle")
			}
		}
	})
}
