package system

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
	"skein/internal/proto/vitals"
)

// threeNodes is a healthy cluster. Node 1 leads the meta group and the only tablet.
func threeNodes() *State {
	s := twoNodes()
	s.Meta.Nodes, s.Status, s.Meta.LastBackupUnixMS = nil, nil, time.Now().Add(-5*time.Hour).UnixMilli()
	table := s.Meta.Tables[0]
	table.Replicas, table.Tablets[0].Replicas = 3, nil
	for id := catalog.NodeID(1); id <= 3; id++ {
		s.Meta.Nodes = append(s.Meta.Nodes, metastore.NodeInfo{ID: id, Voter: true})
		table.Tablets[0].Replicas = append(table.Tablets[0].Replicas, catalog.Replica{ID: uint64(id), Node: id})
		s.Status = append(s.Status, &flightproto.WorkerStatus{
			Node: id, MetaLeader: 1, FreeBytes: int64(60-id) << 30, VolumeBytes: 100 << 30,
			Tablets: []flightproto.TabletStatus{{Tablet: 9, Table: 7, Leader: 1, Applied: 2 * maxLag}},
		})
	}
	return s
}

func TestHealth(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*State)
		// statuses are those of workers, meta_quorum, tablet_quorums, replicas, disk and backup.
		statuses, summary string
		tablet            condition
		missing           any
	}{
		"healthy": {func(*State) {}, "ok ok ok ok ok ok", "57.0 GiB (57%) on node 3", healthy, nil},
		"an archive is damaged, and another is behind": {func(s *State) {
			s.Meta.Chains = []metastore.Chain{{ID: "a", Verification: metastore.Verification{Damaged: 2}}, {ID: "b", Archived: 1}}
		}, "ok ok ok ok ok critical", "a has 2 missing or damaged files. The archive b is", healthy, nil},
		"an archive cannot be verified": {func(s *State) {
			s.Meta.Chains = []metastore.Chain{{ID: "a", Verification: metastore.Verification{Failing: true}}}
		}, "ok ok ok ok ok warning", "a cannot be verified", healthy, nil},
		"a follower is down": {func(s *State) { s.Status = s.Status[:2] },
			"warning warning warning warning unknown ok", "One more failure loses the quorum", degraded, "3"},
		"the leader is down": {func(s *State) { s.Status = s.Status[1:] },
			"warning critical critical warning unknown ok", "1 without a leader", noLeader, "1"},
		"the leader has not noticed that it is alone": {func(s *State) { s.Status = s.Status[:1] },
			"warning critical critical warning unknown ok", "No quorum. 1 of 3 voters", noQuorum, "2, 3"},
		"all are down": {func(s *State) { s.Status = nil },
			"critical critical critical warning unknown ok", "Unknown on nodes 1, 2, 3.", noQuorum, "1, 2, 3"},
		"a worker is cut off from the others": {func(s *State) { s.Status[2].MetaLeader, s.Status[2].Tablets[0].Leader = 0, 0 },
			"ok warning warning warning ok ok", "1 missing", degraded, "3"},
		"a stalled disk": {func(s *State) {
			s.Vitals = []vitals.Report{{Node: 2, Withdrawn: true, SlowDisk: true, DiskDelay: time.Minute}}
		},
			"warning ok ok ok warning ok", "slow on node 2: a write has waited 60.0 s", healthy, nil},
		"a deposed leader on a stalled disk": {func(s *State) {
			s.Vitals, s.Status[2].MetaLeader = []vitals.Report{{Node: 1, Withdrawn: true}}, 3
		}, "warning ok ok ok ok ok", "Node 3 leads", healthy, nil},
		"a broken link": {func(s *State) {
			broken := []vitals.Link{{From: 1, To: 3, Port: vitals.Raft}}
			s.Vitals = []vitals.Report{{Node: 1, Broken: broken}, {Node: 3, Broken: broken, Withdrawn: true}}
		}, "warning ok ok ok ok ok", "Broken link: from node 1 to the Raft port of node 3. Withdrawn: node 3.", healthy, nil},
		"the quorum confirms nothing": {func(s *State) { s.Unconfirmed = true },
			"ok critical ok ok ok ok", "does not answer this gateway", healthy, nil},
		"a single worker": {func(s *State) { s.Meta.Nodes = []metastore.NodeInfo{{ID: 1}} }, "ok ok ok ok ok ok", "1 of 1 voter is up", healthy, nil},
		"a removed node": {func(s *State) {
			s.Meta.Nodes = append(s.Meta.Nodes, metastore.NodeInfo{ID: 4, Voter: true, State: metastore.NodeRemoved})
		}, "ok ok ok ok ok ok", "3 of 3 workers", healthy, nil},
		"a replica does not run": {func(s *State) { s.Status[1].Tablets = nil }, "ok ok warning warning ok ok", "1 missing", degraded, "2"},
		"a replica has no node":  {func(s *State) { s.Meta.Tables[0].Replicas = 5 }, "ok ok warning warning ok ok", "3 of 5 replicas", degraded, nil},
		"a replica is behind":    {func(s *State) { s.Status[1].Tablets[0].Applied = 1 }, "ok ok warning warning ok ok", "1 far behind", degraded, nil},
		"a replica has stopped":  {func(s *State) { s.Status[1].Tablets[0].Failure = "x" }, "ok ok warning critical ok ok", "1 stopped", degraded, nil},
		"one has stopped and one is down": {func(s *State) { s.Status = s.Status[:2]; s.Status[1].Tablets[0].Failure = "x" },
			"warning warning critical critical unknown ok", "1 missing, 1 stopped", noQuorum, "3"},
		"a replica of a dropped table has stopped": {func(s *State) {
			s.Status[1].Tablets = append(s.Status[1].Tablets, flightproto.TabletStatus{Tablet: 10, Failure: "x"})
		}, "ok ok ok critical ok ok", "3 of 4 replicas are up; 1 stopped", healthy, nil},
		"a nearly full disk": {func(s *State) { s.Status[0].FreeBytes = 9 << 30 }, "ok ok ok ok warning ok", "Nearly full on node 1", healthy, nil},
		"a low disk and an unknown one": {func(s *State) { s.Status[0].LowDisk, s.Status[1].VolumeBytes = true, 0 },
			"ok ok ok ok critical ok", "rows on node 1. Unknown on node 2.", healthy, nil},
		"no backup": {func(s *State) { s.Meta.LastBackupUnixMS = 0 }, "ok ok ok ok ok warning", "No backup", healthy, nil},
		"an old backup": {func(s *State) { s.Meta.LastBackupUnixMS -= 32 * time.Hour.Milliseconds() },
			"ok ok ok ok ok warning", "37 hours ago", healthy, nil},
		"no metadata": {func(s *State) { s.Meta.Nodes, s.Status = nil, nil },
			"unknown unknown unknown unknown unknown unknown", "has not read", noQuorum, "1, 2, 3"},
	} {
		s := threeNodes()
		tc.change(s)
		joined := func(name string) string {
			var texts []string
			for _, value := range column(t, s, "health", name)[:6] {
				texts = append(texts, value.(string))
			}
			return strings.Join(texts, " ")
		}
		if statuses, summary := joined("status"), joined("summary"); statuses != tc.statuses || !strings.Contains(summary, tc.summary) {
			t.Errorf("%s: %s: %s", name, statuses, summary)
		}
		got := slices.Concat(column(t, s, "ranges", "health"), column(t, s, "ranges", "missing_nodes"))
		if !slices.Equal(got, []any{string(tc.tablet), tc.missing}) {
			t.Errorf("%s: the tablet has %v", name, got)
		}
	}
}

func TestHealthOfUpgrade(t *testing.T) {
	for _, tc := range []struct {
		first, required int // the version of the first worker, and the cluster's required one
		status, summary string
	}{
		{3, 3, "ok", "Version 3 is active."},
		{4, 3, "warning", "Not finalized. 1 of 3 workers run version 4."},
		{4, 4, "warning", "Version 4 is being finalized."},
		{0, 3, "unknown", "A worker has not reported its version."},
	} {
		s := threeNodes()
		s.Meta.Compatibility.Active, s.Meta.Compatibility.Required = 3, tc.required
		for i, version := range []int{tc.first, 3, 3} {
			s.Meta.Nodes[i].Compatibility = version
		}
		if status, summary := column(t, s, "health", "status")[6], column(t, s, "health", "summary")[6]; status != tc.status || summary != tc.summary {
			t.Errorf("%+v: %v, %v", tc, status, summary)
		}
	}
}

func TestHealthOfContents(t *testing.T) {
	damage := func(s *State, worker int, failure string) {
		s.Status[worker].Tablets[0].Findings.Damage, s.Status[worker].Tablets[0].Failure = "x", failure
	}
	alone := func(s *State) {
		table := s.Meta.Tables[0]
		table.Replicas, table.Tablets[0].Replicas = 1, table.Tablets[0].Replicas[:1]
	}
	for name, tc := range map[string]struct {
		change func(*State)
		want   string // the statuses of replicas, corruption and consistency, and the tablet's health
	}{
		"healthy":          {func(*State) {}, "ok ok ok healthy"},
		"one of three":     {func(s *State) { damage(s, 1, "x") }, "critical warning ok degraded"},
		"two of three":     {func(s *State) { damage(s, 1, "x"); damage(s, 2, "x") }, "critical critical ok no quorum"},
		"the only one":     {func(s *State) { alone(s); damage(s, 0, "") }, "ok critical ok corrupt"},
		"one unopened":     {func(s *State) { alone(s); damage(s, 0, "x") }, "critical critical ok corrupt"},
		"no majority":      {func(s *State) { s.Status[1].Tablets[0].Findings.Conflict = "x" }, "ok ok critical inconsistent"},
		"other metadata":   {func(s *State) { s.Status[1].MetaFindings.Conflict = "x" }, "ok ok critical healthy"},
		"corrupt metadata": {func(s *State) { s.Status[1].MetaFindings.Damage = "x" }, "ok critical ok healthy"},
		"a dropped table": {func(s *State) {
			s.Status[1].Tablets = slices.Insert(s.Status[1].Tablets, 0, flightproto.TabletStatus{Tablet: 8})
			damage(s, 1, "x")
		}, "ok ok ok healthy"},
	} {
		s := threeNodes()
		tc.change(s)
		statuses := column(t, s, "health", "status")
		if got := fmt.Sprintln(statuses[3], statuses[8], statuses[9], column(t, s, "ranges", "health")[0]); got != tc.want+"\n" {
			t.Errorf("%s: %s", name, got)
		}
	}
}
