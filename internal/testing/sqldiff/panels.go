package sqldiff

import (
	"context"
	"fmt"
)

// dashboard is the panels of one round.
type dashboard struct {
	generator panelGenerator
	panels    []*panel
}

func (r *run) newDashboard(tables []*Table, round uint64) *dashboard {
	d := &dashboard{generator: newPanelGenerator(tables, r.Seed, round)}
	for range r.Panels {
		d.panels = append(d.panels, d.generator.panel())
	}
	return d
}

// refresh checks each panel so many times against one answer of the oracle. It returns the first difference, with the query
// in its Detail, or else Agreed. Now and then it first compacts a table, or moves a period.
func (r *run) refresh(ctx context.Context, d *dashboard, times int) (Outcome, error) {
	g := d.generator
	if len(d.panels) > 0 && g.chance(15) {
		if err := r.execSkein(ctx, "VACUUM "+pick(g, g.tables).Name); err != nil {
			return Outcome{}, err
		}
	}
	for _, p := range d.panels {
		if g.chance(25) {
			g.move(p)
		}
		want := r.consult(ctx, p.query)
		for range times {
			r.sum.Refreshes++
			if o := r.check(ctx, p.query, "", want); o.Verdict == Different {
				o.Detail = fmt.Sprintf("%s, in the repeated query %s", o.Detail, p.query.SQL(Skein))
				return o, ctx.Err()
			}
		}
	}
	return Outcome{Verdict: Agreed}, ctx.Err()
}
