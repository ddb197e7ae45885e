package consensus

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/lni/dragonboat/v4"

	"skein/consensus/internal/consensustest"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
)

func (c *moveCase) setReplicas(n int) {
	c.t.Helper()
	if _, err := c.anyNode().Meta().AlterTable(consensustest.Context(c.t), metastore.AlterTable{
		RequestID: uuid.NewString(), ID: c.table.ID, Actions: []metastore.AlterAction{{Kind: metastore.AlterReplicas, Replicas: n}},
	}); err != nil {
		c.t.Fatal(err)
	}
}

// resized waits until exactly n nodes hold the tablet, each with all rows.
func (c *moveCase) resized(n int) {
	c.t.Helper()
	c.eventually(c.anyNode(), func() bool {
		tablet, snapshot := c.described()
		logs := 0
		for _, node := range c.nodes {
			logs += len(node.Host().logs.tablets())
		}
		return len(tablet.Replicas) == n && len(snapshot.Moves) == 0 && logs == n
	}, "the tablet does not get %d replicas", n)
	tablet, _ := c.described()
	for _, r := range tablet.Replicas {
		c.rebuilt(r.Node, c.tablet, 0, c.sum)
	}
	c.sameMembers(tablet)
}

// The leader dies at each step of adding and removing a replica.
func TestLeaderDiesDuringResize(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cases := []struct {
		from, to int
		point    faultPoint
	}{{1, 3, movePromoted}, {2, 1, moveRemoved}, {1, 3, moveAdded}, {1, 2, moveSwitched}, {3, 1, moveRemoved}}
	if testtier.Reduced(t) {
		cases = cases[:1]
	}
	for _, tc := range cases {
		t.Run(fmt.Sprint(tc), func(t *testing.T) {
			t.Parallel()
			c := newMoveCase(t, 3, tc.from, nil)
			placed := c.hosts()
			victim := placed[len(placed)-1]
			c.stop(victim)
			work := childWork{Members: c.members, Node: victim, Dir: c.config(victim).DataDir, Hit: 1, Repair: tc.point, Drain: 2 * time.Second}
			child := work.start(t)
			if tc.from > 1 {
				host := c.anyHost(placed)
				c.eventually(host, func() bool {
					return host.Host().TransferLeader(consensustest.Context(t), c.tablet, victim) == nil
				}, "node %d does not come to lead", victim)
			}
			c.setReplicas(tc.to)
			if _, err := child(); errors.Is(err, errNotReached) {
				t.Skip("another node became the leader and took the step")
			} else if err != nil {
				t.Fatal(err)
			}
			c.start(victim)
			c.resized(tc.to)
			c.insert(5000)
			c.resized(tc.to)
		})
	}
}

// Membership changes carry no index, so Raft does not reject late ones by their
// order. Each change of a group's history arrives again, and none has an effect.
func TestLateMembershipChangesHaveNoEffect(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newMoveCase(t, 3, 1, nil)
	c.setReplicas(3)
	c.resized(3)
	all, _ := c.described()
	c.setReplicas(2)
	c.resized(2)
	now, _ := c.described()
	host := c.nodes[now.Replicas[0].Node].Host()
	r, _ := host.replicas.get(c.tablet)
	for _, member := range all.Replicas {
		target := host.book.Target(member.Node)
		changes := []startFunc{
			func(d time.Duration) (*dragonboat.RequestState, error) {
				return host.raft.RequestAddNonVoting(r.id, member.ID, target, 0, d)
			},
			func(d time.Duration) (*dragonboat.RequestState, error) {
				return host.raft.RequestAddReplica(r.id, member.ID, target, 0, d)
			},
		}
		if !metastore.HasReplica(now, member.Node) {
			changes = append(changes, func(d time.Duration) (*dragonboat.RequestState, error) {
				return host.raft.RequestDeleteReplica(r.id, member.ID, 0, d)
			})
		}
		for _, change := range changes {
			if _, err := r.retry(consensustest.Context(t), repairTimeout, change); err != nil && !errors.Is(err, dragonboat.ErrRejected) {
				t.Fatal(err)
			}
			c.sameMembers(now)
		}
	}
	c.insert(5000)
	c.resized(2)
}
