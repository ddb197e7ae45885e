package statement

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"skein/gateway/internal/coordinator"
	"skein/internal/base/sqllex"
	"skein/planner"
	"skein/sql/bind"
)

// explanation is the output of EXPLAIN. Its fields are those of the JSON form, and the text form shows the same.
type explanation struct {
	Statement     string            `json:"statement"`
	Table         string            `json:"table,omitempty"`      // the target of a write
	WritePath     string            `json:"write_path,omitempty"` // of inserted or updated rows
	QueryID       string            `json:"query_id,omitempty"`
	Plans         []*explainedPlan  `json:"plans"`
	MorePlans     int               `json:"plans_left_out,omitempty"`
	Changed       *int64            `json:"rows_changed,omitempty"`
	WAL           string            `json:"wal,omitempty"`
	Settings      map[string]string `json:"settings,omitempty"`
	PlanningTime  *float64          `json:"planning_time_ms,omitempty"`
	ExecutionTime *float64          `json:"execution_time_ms,omitempty"`
}

// explainedPlan is one query of the statement.
type explainedPlan struct {
	Step string   `json:"step,omitempty"` // of a data-modifying WITH
	Lite []string `json:"lite_ir"`
	*planner.Explained
	Detail []string `json:"fragment_plans,omitempty"` // with VERBOSE
	Silent []string `json:"workers_without_report,omitempty"`
	Rows   *uint64  `json:"rows,omitempty"`
}

func renderPlan(stmt *bind.Explain, root planner.Node, plan *planner.Plan, o planner.ExplainOptions) *explainedPlan {
	p := &explainedPlan{Lite: splitLines(planner.ExplainLite(root)), Explained: planner.ExplainStages(plan, o)}
	if stmt.Verbose {
		p.Detail = splitLines(planner.Explain(plan))
	}
	return p
}

func renderRun(stmt *bind.Explain, r *coordinator.QueryProfile) *explainedPlan {
	p := renderPlan(stmt, r.Root, r.Plan, planner.ExplainOptions{
		Costs: stmt.Costs, Verbose: stmt.Verbose, Timing: stmt.Timing, Buffers: stmt.Buffers, Measured: r.Stats,
		Worker: func(id planner.FragmentID) string { return r.Addresses[id] },
	})
	slices.Sort(r.Unreported)
	p.Silent, p.Rows = r.Unreported, &r.Rows
	return p
}

// lines renders the explanation as the rows of the result.
func (x *explanation) lines(stmt *bind.Explain) ([]string, error) {
	if !stmt.Summary {
		x.PlanningTime, x.ExecutionTime = nil, nil
	}
	var b strings.Builder
	if stmt.XML {
		return []string{x.document().xml()}, nil
	}
	if stmt.YAML {
		return []string{x.document().yaml()}, nil
	}
	if stmt.JSON {
		to := json.NewEncoder(&b)
		to.SetEscapeHTML(false)
		to.SetIndent("", "  ")
		if err := to.Encode(x); err != nil {
			return nil, fmt.Errorf("writing an explanation: %w", err)
		}
		return []string{strings.TrimRight(b.String(), "\n")}, nil
	}
	if x.Table != "" {
		fmt.Fprintf(&b, "%s on %s", x.Statement, x.Table)
		if x.Changed != nil {
			fmt.Fprintf(&b, " (actual rows=%d)", *x.Changed)
		}
		b.WriteByte('\n')
	}
	if x.WritePath != "" {
		fmt.Fprintf(&b, "Write Path: %s\n", x.WritePath)
	}
	for _, p := range x.Plans {
		p.text(&b)
	}
	if x.MorePlans > 0 {
		fmt.Fprintf(&b, "%d more plans are not shown\n", x.MorePlans)
	}
	if x.WAL != "" {
		fmt.Fprintf(&b, "WAL: %s\n", x.WAL)
	}
	if len(x.Settings) > 0 {
		var list []string
		for _, name := range slices.Sorted(maps.Keys(x.Settings)) {
			list = append(list, name+" = "+sqllex.QuoteString(x.Settings[name]))
		}
		fmt.Fprintf(&b, "Settings: %s\n", strings.Join(list, ", "))
	}
	if x.PlanningTime != nil {
		fmt.Fprintf(&b, "Planning Time: %.3f ms\n", *x.PlanningTime)
	}
	if x.ExecutionTime != nil {
		fmt.Fprintf(&b, "Execution Time: %.3f ms\n", *x.ExecutionTime)
	}
	if x.QueryID != "" && stmt.Summary {
		fmt.Fprintf(&b, "Query Id: %s\n", x.QueryID)
	}
	return splitLines(b.String()), nil
}

func (p *explainedPlan) text(b *strings.Builder) {
	if p.Step != "" {
		b.WriteString(p.Step + "\n")
	}
	b.WriteString("lite IR\n  " + strings.Join(p.Lite, "\n  ") + "\n\n" + p.Text())
	if len(p.Detail) > 0 {
		b.WriteString("Fragments\n  " + strings.Join(p.Detail, "\n  ") + "\n")
	}
	if len(p.Silent) > 0 {
		fmt.Fprintf(b, "No report came from %s\n", strings.Join(p.Silent, ", "))
	}
}

func splitLines(text string) []string {
	return strings.Split(strings.TrimRight(text, "\n"), "\n")
}

func millis(d time.Duration) *float64 {
	ms := float64(d.Microseconds()) / 1000
	return &ms
}
