package interleave

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestGeneratedSchedulesRepeat(t *testing.T) {
	for seed := range uint64(200) {
		s := Generate(seed)
		parsed, err := Parse(s.String())
		if err != nil || !reflect.DeepEqual(parsed, []Schedule{Generate(seed)}) {
			t.Fatalf("seed %d gives another schedule through its text: %v\n%v", seed, err, s)
		}
		if strings.ContainsAny(s.String(), "${|}") {
			t.Fatalf("a placeholder is left:\n%v", s)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(Generate(1).String())
	f.Add("== a\nsetup: x\n1: y  -- z\n# comment\n== b\n4: y")
	f.Add("== a\n5: y")
	f.Fuzz(func(t *testing.T, text string) {
		schedules, _ := Parse(text)
		for _, s := range schedules {
			for _, step := range s.Steps {
				if step.Session < 1 || step.Session > MaxSessions || step.SQL == "" {
					t.Errorf("%q has the step %q", text, step)
				}
			}
		}
	})
}

// The update of session 2 has waited until the commit, so it may stand anywhere after the update of session 1.
func TestOrdersAgreeWithRealTime(t *testing.T) {
	calls := []*call{
		{Step: Step{1, "BEGIN"}, sent: 0, ended: 1},
		{Step: Step{1, "UPDATE a"}, sent: 1, ended: 2},
		{Step: Step{2, "UPDATE b"}, sent: 2, ended: 5},
		{Step: Step{3, "INSERT c"}, sent: 3, ended: 4},
		{Step: Step{1, "COMMIT"}, sent: 4, ended: 5},
	}
	o := &orders{requestsOf(history{ended: calls}, false), map[string]bool{}}
	var got []string
	for order := o.next([]byte{}); order != nil; order = o.next([]byte{}) {
		sessions := ""
		for _, i := range order {
			sessions += o.requests[i].Step.String()[:1]
		}
		got, o.refuted[string(order)] = append(got, sessions), true
	}
	if want := []string{"11312", "11321", "11231"}; !slices.Equal(got, want) {
		t.Errorf("the orders are %q, want %q", got, want)
	}
	if empty := (&orders{nil, map[string]bool{}}); empty.next([]byte{}) == nil {
		t.Error("an empty history has no order")
	}
}
