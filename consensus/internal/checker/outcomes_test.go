package checker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/proto/consistency"
)

// outcomeNodes are three nodes, which all have the meta group, tablets 11 and 12 of table a, and tablet 21 of table b.
type outcomeNodes struct {
	outcomes map[catalog.TabletID][]consistency.Outcome
	down     catalog.NodeID
	stopped  catalog.TabletID // its replicas answer only CountOutcomes
	lists    int              // the requests to list outcomes
	noted    map[catalog.NodeID][]catalog.TabletID
}

func (n *outcomeNodes) comparison() OutcomeComparison {
	a, b, all := &catalog.Table{Schema: "s", Name: "a"}, &catalog.Table{Schema: "s", Name: "b"}, []catalog.NodeID{1, 2, 3}
	n.noted = map[catalog.NodeID][]catalog.TabletID{}
	return OutcomeComparison{Send: n.send, Participants: []Participant{{catalog.MetaGroupID, nil, all}, {11, a, all}, {12, a, all}, {21, b, all}}}
}

func (n *outcomeNodes) send(_ context.Context, to catalog.NodeID, request consistency.Request) (reply consistency.Reply, _ error) {
	if to == n.down {
		return reply, errors.New("down")
	}
	for _, f := range request.Partial {
		n.noted[to] = append(n.noted[to], f.Tablet)
	}
	if request.Step == consistency.ListOutcomes {
		n.lists++
	}
	reply.Search = new(consistency.SearchReply)
	for _, group := range request.Groups {
		if n.stopped != 0 && group == n.stopped && request.Step == consistency.ListOutcomes {
			continue
		}
		list := slices.DeleteFunc(slices.Clone(n.outcomes[group]), func(o consistency.Outcome) bool { return !request.Part.Has(o.Txn) })
		reply.Search.Outcomes = append(reply.Search.Outcomes, consistency.GroupOutcomes{Group: group, Count: len(list), Encoded: consistency.EncodeOutcomes(list)})
	}
	return reply, nil
}

func TestPartialCommits(t *testing.T) {
	at := hlc.TimestampOf(time.Unix(1e9, 0))
	after := func(ending consistency.Ending, d time.Duration) consistency.Outcome {
		return consistency.Outcome{Txn: strings.Repeat("a", namedWriteIDLength), Ending: ending, Time: hlc.TimestampOf(time.Unix(1e9, 0).Add(d))}
	}
	type records = map[catalog.TabletID]consistency.Outcome
	type tablets = []catalog.TabletID
	commit, bystander := after(consistency.Committed, 0), after(consistency.AbortedUnprepared, time.Hour)
	oldSoon, oldLate := after(consistency.Aborted, 3*time.Second), after(consistency.Aborted, 15*time.Second)
	explicit := func(o consistency.Outcome) consistency.Outcome { o.Txn += "0664405473357"; return o }
	for name, c := range map[string]struct {
		records records
		want    tablets
		text    string
	}{
		"committed":                   {records: records{catalog.MetaGroupID: commit, 11: commit, 21: commit}},
		"aborted":                     {records: records{11: after(consistency.AbortedPrepared, 0), 21: bystander}},
		"two timestamps":              {records{11: commit, 12: after(consistency.Committed, time.Microsecond)}, nil, "tablet 12 of s.a has committed it later (no rows are missing)"},
		"two timestamps and an abort": {records{11: after(consistency.Committed, time.Hour), 12: oldSoon, 21: commit}, tablets{11, 12, 21}, "tablet 12 of s.a has aborted"},
		"aborted after a prepare":     {records{11: after(consistency.AbortedPrepared, 0), 12: commit}, tablets{11, 12}, "tablet 11 of s.a has aborted"},
		"another table has nothing":   {records{11: commit, 21: bystander}, tablets{11, 21}, "tablet 21 of s.b has aborted"},
		"only the catalog committed":  {records{catalog.MetaGroupID: commit, 21: oldSoon}, tablets{21}, "the meta group has committed"},
		"a repeated named write":      {records: records{11: commit, 12: bystander}},
		"a bystander is not listed":   {records{11: commit, 12: bystander, 21: oldLate}, tablets{11, 21}, "tablet 21"},

		"0.6, two tables":             {records{11: commit, 21: oldSoon}, tablets{11, 21}, "tablet 21"},
		"0.6, half of a table":        {records{11: commit, 12: oldSoon, 21: commit}, tablets{11, 12, 21}, "tablet 12"},
		"0.6, one table":              {records{11: commit, 12: oldLate}, nil, "harmless if it was a named write"},
		"0.6, late in two tables":     {records{11: commit, 12: oldLate, 21: oldLate}, tablets{11, 12, 21}, "tablet 21 of s.b has aborted"},
		"0.6, explicit transaction":   {records{11: explicit(commit), 12: explicit(oldSoon)}, tablets{11, 12}, "tablet 12"},
		"0.6, repeated soon":          {records: records{11: commit, 12: oldSoon}},
		"0.6, the first has no rows":  {records: records{11: oldLate, 12: commit}},
		"0.6, aborted before the end": {records: records{11: commit, 12: after(consistency.Aborted, -time.Second), 21: commit}},
	} {
		nodes := &outcomeNodes{outcomes: map[catalog.TabletID][]consistency.Outcome{}}
		for group, o := range c.records {
			nodes.outcomes[group] = []consistency.Outcome{o}
		}
		comparison := nodes.comparison()
		report, err := comparison.Run(t.Context())
		var remarked, wantRemarked tablets
		if c.want == nil && c.text != "" {
			wantRemarked = tablets{11, 12}
		}
		for _, r := range report.Remarks {
			if remarked = append(remarked, r.Tablet); r.Count != 0 || !strings.Contains(r.Example, c.text) {
				t.Errorf("%s: the remark %+v", name, r)
			}
		}
		if !slices.Equal(remarked, wantRemarked) {
			t.Errorf("%s: remarks on %v", name, remarked)
		}
		complete := report.Told && len(report.Unread) == 0
		var got tablets
		for _, f := range report.Found {
			if got = append(got, f.Tablet); f.Count != 1 || f.First != at || f.Last != at || !strings.Contains(f.Example, c.text) {
				t.Errorf("%s: %+v", name, f)
			}
		}
		if err != nil || !complete || !slices.Equal(got, c.want) || !slices.Equal(nodes.noted[3], c.want) {
			t.Errorf("%s: found %v and noted %v, complete: %t, error: %v", name, got, nodes.noted, complete, err)
		}
		comparison.IgnoredUntil = at
		if report, _ := comparison.Run(t.Context()); len(report.Reply().Found().Partial) > 0 {
			t.Errorf("%s: %+v is not ignored", name, report)
		}
	}
}

func TestPartialCommitsInManyPartsBesideADeadNode(t *testing.T) {
	nodes := &outcomeNodes{outcomes: map[catalog.TabletID][]consistency.Outcome{}, down: 1}
	for i := range uint64(1000) {
		o := consistency.Outcome{Txn: fmt.Sprint(i), Ending: consistency.Committed, Time: 1 + i}
		nodes.outcomes[11] = append(nodes.outcomes[11], o)
		if i%10 == 5 {
			o.Ending = consistency.AbortedPrepared
		}
		nodes.outcomes[21] = append(nodes.outcomes[21], o)
	}
	comparison := nodes.comparison()
	comparison.PartOutcomes = 64
	report, err := comparison.Run(t.Context())
	found := report.Found
	if err != nil || report.Told || len(report.Unread) > 0 || len(found) != 2 || found[1].Count != 100 || found[1].First != 6 || found[1].Last != 996 {
		t.Errorf("%+v, error: %v", report, err)
	}
	if told := slices.Sorted(maps.Keys(nodes.noted)); !slices.Equal(told, []catalog.NodeID{2, 3}) {
		t.Errorf("the nodes %v have the findings", told)
	}
}

func TestSearchNeedsPartsOnlyForSelectedTransactions(t *testing.T) {
	for name, c := range map[string]struct {
		only            []catalog.TabletID
		findings, lists int
	}{
		"all tablets":               {nil, 2, 2},
		"the tablet that aborted":   {[]catalog.TabletID{21}, 2, 2},
		"a tablet with no outcomes": {[]catalog.TabletID{12}, 0, 1},
		"a large tablet":            {[]catalog.TabletID{11}, 2, 200},
	} {
		nodes := &outcomeNodes{outcomes: map[catalog.TabletID][]consistency.Outcome{21: {{Txn: "7", Ending: consistency.AbortedPrepared}}}}
		for i := range uint64(1000) {
			nodes.outcomes[11] = append(nodes.outcomes[11], consistency.Outcome{Txn: fmt.Sprint(i), Ending: consistency.Committed, Time: 1 + i})
		}
		comparison := nodes.comparison()
		comparison.Only, comparison.PartOutcomes = c.only, 64
		report, err := comparison.Run(t.Context())
		if err != nil || len(report.Found) != c.findings || nodes.lists > c.lists {
			t.Errorf("%s: %+v after %d requests, error: %v", name, report, nodes.lists, err)
		}
	}
}

func TestUnreadGroupMakesTheSearchIncomplete(t *testing.T) {
	for name, nodes := range map[string]*outcomeNodes{"a dead node": {down: 3}, "a replica that stops": {stopped: 21}} {
		comparison := nodes.comparison()
		comparison.Participants[3].Nodes = []catalog.NodeID{3}
		report, err := comparison.Run(t.Context())
		if reply := report.Reply(); err != nil || reply.Status != consistency.Incomplete || !strings.Contains(reply.Detail, "tablet 21 of s.b") {
			t.Errorf("%s: %+v, error: %v", name, reply, err)
		}
	}
}
