package consensus

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftio"

	"skein/internal/metastore/metastoretest"
	"skein/storage"
)

// TestDeadLeaderFailsOverAtOnce kills the process that leads a tablet. Its writers wait for much less than an election
// timeout, and so do those of a new table.
func TestDeadLeaderFailsOverAtOnce(t *testing.T) {
	t.Parallel()
	const election = 12 * time.Second
	began := time.Now()
	c := newCluster(t, 3, func(cfg *NodeConfig) { cfg.Host.Election = election })
	w := childWork{
		Members: c.members, Node: 3, Dir: c.config(3).DataDir, Election: election,
		Point: storage.FaultApplied, Hit: 60,
	}
	died := w.start(t)
	c.start(1, 2)
	c.ready()
	c.eventually(c.nodes[1], func() bool { return len(c.nodes[1].Meta().Local().Nodes) == 3 }, "node 3 does not register")
	table := c.create(1, metastoretest.PlainTable("t", 3))
	tablet := table.Tablets[0].ID
	if took := time.Since(began); took >= election {
		t.Fatalf("the first leaders came after %v, as late as election timeouts have it", took)
	}
	c.moveLeader(1, tablet, 3)
	gone := make(chan error, 1)
	go func() {
		_, err := died()
		gone <- err
	}()
	var slowest time.Duration
	for key, after := int64(1), 0; after < 3; key++ {
		began := time.Now()
		c.commit(1, table, tablet, key)
		slowest = max(slowest, time.Since(began))
		select {
		case err := <-gone:
			if err != nil {
				t.Fatal(err)
			}
			after++
			gone <- nil
		default:
		}
	}
	if leader, ok := c.nodes[1].Host().Leader(tablet); !ok || leader == 3 {
		t.Errorf("node %d leads, node 3 is dead", leader)
	}
	if slowest > election/2 {
		t.Errorf("a write took %v, an election timeout is %v or more", slowest, election)
	}
	t.Logf("the slowest write took %v", slowest)
}

// TestFirstReplicasLeadNewGroups: each node comes first in as many replica lists.
func TestFirstReplicasLeadNewGroups(t *testing.T) {
	now := time.Now()
	for id := range uint64(6) {
		for at, member := range []uint64{4, 5, 6} {
			s := &campaigner{host: &Host{vitals: &Vitals{}}, campaigns: map[*group]*campaign{}, running: true}
			s.schedule(&group{id: id, replica: member, closed: make(chan struct{})}, []uint64{4, 5, 6}, 1)
			if stands := len(s.dueMessages(now.Add(campaignStagger/2))) == 1; stands != (at == 0) {
				t.Errorf("group %d, member %d: it stands: %v", id, member, stands)
			}
		}
	}
}

// TestMembersCampaignInTurn checks when a follower campaigns, and when it backs off for another member.
func TestMembersCampaignInTurn(t *testing.T) {
	now := time.Now()
	for _, tc := range []struct {
		name   string
		id     uint64 // of the group
		after  time.Duration
		heard  *raftio.LeaderInfo
		stands bool
		over   bool
	}{
		{name: "its turn", id: 2, stands: true},
		{name: "not yet its turn", id: 3},
		{name: "nobody has stood", id: 3, after: 2 * campaignStagger, stands: true},
		{name: "another one campaigns", id: 3, after: 2 * campaignStagger, heard: &raftio.LeaderInfo{Term: 8}},
		{name: "another one leads", id: 2, heard: &raftio.LeaderInfo{LeaderID: 6, Term: 8}, over: true},
		{name: "the former leader was elected again", id: 2, heard: &raftio.LeaderInfo{LeaderID: 4, Term: 8}, over: true},
		{name: "too late", id: 2, after: 2 * campaignLimit, over: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			g := &group{id: tc.id, replica: 5, closed: make(chan struct{})}
			g.leader.Store(&raftio.LeaderInfo{LeaderID: 4, Term: 7})
			s := &campaigner{host: &Host{vitals: &Vitals{}}, campaigns: map[*group]*campaign{}, running: true}
			s.schedule(g, []uint64{4, 5, 6}, 0) // 5 and 6 are left, of which 5 begins where the id is even
			if tc.heard != nil {
				g.leader.Store(tc.heard)
			}
			batch := s.dueMessages(now.Add(tc.after + campaignTick))
			if stands := len(batch) == 1; stands != tc.stands {
				t.Errorf("it stands: %v", stands)
			}
			if over := len(s.campaigns) == 0; over != tc.over {
				t.Errorf("the vacancy is forgotten: %v", over)
			}
			if tc.stands && (batch[0].From != 4 || batch[0].To != 5 || batch[0].Term != 7) {
				t.Errorf("it is sent %+v", batch[0])
			}
		})
	}
}
