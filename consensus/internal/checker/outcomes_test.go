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
	"skein/internal/consistency"
)

// outcomeNodes are three nodes, which all have the meta group, tablets 11 and 12 of table a, and tablet 21 of table b.
type outcomeNodes struct {
	outcomes map[catalog.TabletID][]consistency.Outcome
	down     catalog.NodeID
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
	for _, group := range request.Groups {
		list := slices.DeleteFunc(slices.Clone(n.outcomes[group]), func(o consistency.Outcome) bool { return !request.Part.Has(o.Txn) })
		reply.Outcomes = append(reply.Outcomes, consistency.GroupOutcomes{Group: group, Count: len(list), Encoded: consistency.EncodeOutcomes(list)})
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
		"committed":                  {records: records{catalog.MetaGroupID: commit, 11: commit, 21: commit}},
		"aborted":                    {records: records{11: after(consistency.AbortedPrepared, 0), 21: bystander}},
		"two timestamps":             {records{11: commit, 12: after(consistency.Committed, time.Microsecond)}, tablets{11, 12}, "another timestamp"},
		"aborted after a prepare":    {records{11: after(consistency.AbortedPrepared, 0), 12: commit}, tablets{11, 12}, "tablet 11 of s.a has aborted"},
		"another table has nothing":  {records{11: commit, 21: bystander}, tablets{11, 21}, "tablet 21 of s.b has aborted"},
		"only the catalog committed": {records{catalog.MetaGroupID: commit, 21: oldSoon}, tablets{21}, "the meta group has committed"},
		"a repeated named write":     {records: records{11: commit, 12: bystander}},
		"a bystander is not listed":  {records{11: commit, 12: bystander, 21: oldLate}, tablets{11, 21}, "tablet 21"},

		"0.6, two tables":             {records{11: commit, 21: oldSoon}, tablets{11, 21}, "tablet 21"},
		"0.6, half of a table":        {records{11: commit, 12: oldSoon, 21: commit}, tablets{11, 12, 21}, "tablet 12"},
		"0.6, one table":              {records{11: commit, 12: oldLate}, tablets{11, 12}, "named write"},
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
		found, complete, err := comparison.Run(t.Context())
		var got tablets
		for _, f := range found {
			if got = append(got, f.Tablet); f.Count != 1 || f.First != at || f.Last != at || !strings.Contains(f.Example, c.text) {
				t.Errorf("%s: %+v", name, f)
			}
		}
		if err != nil || !complete || !slices.Equal(got, c.want) || !slices.Equal(nodes.noted[3], c.want) {
			t.Errorf("%s: found %v and noted %v, complete: %t, error: %v", name, got, nodes.noted, complete, err)
		}
		comparison.IgnoredUntil = at
		if found, _, _ := comparison.Run(t.Context()); len(found) > 0 {
			t.Errorf("%s: %+v is not ignored", name, found)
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
	found, complete, err := comparison.Run(t.Context())
	if err != nil || complete || len(found) != 2 || found[1].Count != 100 || found[1].First != 6 || found[1].Last != 996 {
		t.Errorf("%+v, complete: %t, error: %v", found, complete, err)
	}
	if told := slices.Sorted(maps.Keys(nodes.noted)); !slices.Equal(told, []catalog.NodeID{2, 3}) {
		t.Errorf("the nodes %v have the findings", told)
	}
}
