package system

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/planner"
)

// fillColumnStatistics shows the planner's statistics of the columns that the role may read. There are no histograms.
func fillColumnStatistics(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, t := range selected(s).tables {
		table := s.Stats(t)
		total := float64(table.Rows)
		for i := 0; i < min(len(table.Columns), len(t.Columns)) && total > 0; i++ {
			if !access.ReadsAllValues(t, i) {
				continue
			}
			c := table.Columns[i]
			distinct := float64(c.Distinct)
			if distinct > total/10 { // A negative number is a share of the rows.
				distinct = -min(distinct/total, 1)
			}
			r.row().set("schemaname", t.Schema).set("tablename", t.Name).set("attname", t.Columns[i].Name).set("null_frac", float64(c.Nulls)/total).
				set("avg_width", int64(math.Round(c.Width))).set("n_distinct", distinct)
			if values, ok := frequentValues(t.Columns[i].Type, c.Frequent); ok {
				shares := make([]float64, len(c.Frequent))
				for k, v := range c.Frequent {
					shares[k] = float64(v.Rows) / total
				}
				r.set("most_common_vals", values).set("most_common_freqs", shares)
			}
		}
	}
}

// frequentValues returns the text of an array. It reports false if there are no values, or they have no text.
func frequentValues(dt arrow.DataType, values []planner.FrequentValue) (string, bool) {
	list := &planner.Call{Func: "array", DataType: arrow.ListOf(dt)}
	for _, v := range values {
		list.Args = append(list.Args, &planner.Literal{Value: v.Value, DataType: dt})
	}
	if len(values) == 0 {
		return "", false
	}
	folded, _ := exec.Fold(&planner.Cast{Arg: list, DataType: catalog.Text})
	literal, ok := folded.(*planner.Literal)
	if !ok {
		return "", false
	}
	text, ok := literal.Value.(string)
	return text, ok
}
