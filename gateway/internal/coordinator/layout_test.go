package coordinator

import (
	"slices"
	"testing"

	"skein/gateway/internal/admission"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/rules"
	"skein/planner"
)

func TestFollowersDoNotGetAQueryRefused(t *testing.T) {
	// The leaders need two fragments, and the followers add four.
	distribute := func(state stmtstate.State) (*planner.Plan, error) {
		n := 2
		if state.Rules.On(rules.ShareScans) {
			n = 6
		}
		scan := &planner.Fragment{Assignment: planner.Assignment{Tablet: 1},
			Operators: []planner.Operator{&planner.TabletScan{}}, OperatorRows: []uint64{1}}
		return &planner.Plan{Fragments: slices.Repeat([]*planner.Fragment{scan}, n)}, nil
	}
	for limit, want := range map[int]int{6: 6, 5: 2, 2: 2, 1: 6} {
		c := &Coordinator{cfg: Config{Ledger: admission.NewLedger(admission.Limits{Fragments: 100, QueryFragments: limit})}}
		plan, err := c.withinLimits(stmtstate.None, distribute)
		if err != nil || len(plan.Fragments) != want {
			t.Errorf("with a limit of %d: %v, %v, want %d fragments", limit, plan, err, want)
		}
	}
}
