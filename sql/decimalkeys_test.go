package sql_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"skein/planner"
)

// decimalKeys are two integers, v of x and k of y, as numbers that are equal where these
// are; fits says whether one type holds both.
var decimalKeys = []struct {
	x, y string
	fits bool
}{
	{"x.v::decimal(12, 2)", "y.k::decimal(14, 4)", true},
	{"x.v", "y.k::decimal(18, 2)", true},
	{"x.v * 0.25", "y.k::decimal(10, 0) * 0.2500", true},
	{"x.v::decimal(30, 1)", "y.k::integer", true},
	{"x.v::decimal(12, 2)", "y.k::decimal(15, 2)", true},
	{"x.v::decimal(12, 2)", "y.k::decimal(36, 2)", true},
	{"x.v::decimal(38, 2)", "y.k::decimal(38, 4)", false},
}

// TestDecimalsOfAnyScaleAreKeys joins in every way by numbers of different types, which
// are to answer as the integers that they are made of.
func TestDecimalsOfAnyScaleAreKeys(t *testing.T) {
	n := newNumbers(t, 3)
	for _, form := range []string{
		"SELECT x.id, y.id FROM a AS x JOIN b AS y ON %s = %s",
		"SELECT x.id, y.id FROM a AS x, b AS y WHERE %s = %s",
		"SELECT x.id, y.id FROM a AS x LEFT JOIN b AS y ON %s = %s",
		"SELECT x.id, y.id FROM a AS x RIGHT JOIN b AS y ON %s = %s",
		"SELECT x.id, y.id FROM a AS x FULL JOIN b AS y ON %s = %s",
		"SELECT x.id, y.id FROM a AS x LEFT JOIN b AS y ON %s IS NOT DISTINCT FROM %s",
		"SELECT x.id, y.id, CASE WHEN n IS NULL THEN 1 ELSE 0 END FROM (SELECT id, %s AS n FROM a AS x) AS x FULL JOIN (SELECT id, %s AS n FROM b AS y) AS y USING (n)",
		"SELECT id FROM a AS x WHERE EXISTS (SELECT 1 FROM b AS y WHERE %s = %s AND y.id <> x.id)",
		"SELECT id FROM a AS x WHERE NOT EXISTS (SELECT 1 FROM b AS y WHERE %s = %s)",
		"SELECT id FROM a AS x WHERE %s IN (SELECT %s FROM b AS y)",
		"SELECT id FROM a AS x WHERE %s NOT IN (SELECT %s FROM b AS y WHERE id < 300)",
		"SELECT id FROM a AS x WHERE %s NOT IN (SELECT %s FROM b AS y WHERE k < 300)",
		"SELECT id, (SELECT count(*) FROM b AS y WHERE %s = %s) FROM a AS x",
	} {
		want, _, err := n.answer(t.Context(), t, fmt.Sprintf(form, "x.v", "y.k"), planner.Options{})
		if err != nil {
			t.Fatalf("%s: %v", form, err)
		}
		for _, keys := range decimalKeys {
			text := fmt.Sprintf(form, keys.x, keys.y)
			got, plan, err := n.answer(t.Context(), t, text, planner.Options{})
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%s: %d rows instead of %d, error %v", text, len(got), len(want), err)
				continue
			}
			if joinsByKeys(plan) != keys.fits {
				t.Errorf("%s has the plan\n%s", text, planner.Explain(plan))
			}
		}
	}
}

func joinsByKeys(plan *planner.Plan) bool {
	return !slices.ContainsFunc(plan.Fragments, func(f *planner.Fragment) bool {
		return slices.ContainsFunc(f.Operators, func(op planner.Operator) bool {
			join, ok := op.(*planner.HashJoin)
			// The join that raises deferred errors has only the failed rows as its input.
			return ok && len(join.On) == 0 && !strings.Contains(fmt.Sprint(join.Residual), planner.UnlessErrorFunc+"(false")
		})
	})
}
