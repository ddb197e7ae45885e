package bind

import (
	"testing"

	"skein/catalog"
	"skein/planner"
	"skein/sqlstate"
)

func TestAScanWithoutItsPoliciesIsRefused(t *testing.T) {
	for _, enabled := range []bool{false, true} {
		scan := &planner.Scan{Table: &catalog.Table{Name: "t", RowSecurity: &catalog.RowSecurity{Enabled: enabled}}}
		common := &planner.With{Commons: []*planner.Common{{Input: &planner.Limit{Input: scan}}}, Main: &planner.Values{}}
		for _, s := range []Statement{
			&Query{Node: common},
			&Explain{Statement: &Delete{Source: scan}},
			&ModifyingWith{Steps: []Step{{Statement: &Insert{Source: scan}}}},
			&CreateTableAs{Source: scan},
		} {
			if err := checkScans(s); (sqlstate.CodeOf(err) == sqlstate.FeatureNotSupported) != enabled {
				t.Errorf("%T, enabled %t: %v", s, enabled, err)
			}
		}
	}
}
