package archive

import (
	"context"
	"slices"

	"skein/catalog"
)

// Loss is a gap in the rows of one table.
type Loss struct {
	Table catalog.TableID `json:"table"`
	Gap
}

func (g Gap) has(moment int64) bool { return g.After < moment && moment < g.Before }

func (h *Header) hasGapAt(moment int64) bool {
	return slices.ContainsFunc(h.Gaps, func(g Gap) bool { return g.has(moment) })
}

// PlanInGap returns the plan for a moment that lies in a gap, or nil for any other. The catalog of such a moment is
// complete, and so are the tables that Record.LostAt does not name.
func (l *Log) PlanInGap(ctx context.Context, moment int64) (*Plan, error) {
	s, err := l.Survey(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range slices.Backward(s.runs) {
		bases := slices.DeleteFunc(slices.Clone(r.bases), func(b Base) bool { return b.Moment > moment })
		if len(bases) > 0 && slices.ContainsFunc(r.gaps, func(g Gap) bool { return g.has(moment) }) {
			slices.Reverse(bases)
			return &Plan{Moment: moment, Base: bases[0], Earlier: bases[1:], last: r.last.Number, Uncovered: l.refusal(s, moment)}, nil
		}
	}
	return nil, nil
}

// LostAt returns the tables whose rows at a moment are unknown because of the record's gaps.
func (r *Record) LostAt(moment int64) (lost []catalog.TableID) {
	if len(r.Losses) == 0 && r.hasGapAt(moment) { // Without the list, any table counts whose loss may have ended later.
		return r.restartedAfter(moment)
	}
	for _, l := range r.Losses {
		if l.has(moment) {
			lost = append(lost, l.Table)
		}
	}
	return lost
}

// restartedAfter returns the tables that are copied, dropped or emptied after a moment. Every loss ends in one of these
// ways, within its record.
func (b *Body) restartedAfter(moment int64) (ids []catalog.TableID) {
	for _, t := range b.Tables {
		if slices.ContainsFunc(t.Copies, func(c Copy) bool { return c.At > moment }) {
			ids = append(ids, t.ID)
		}
	}
	for _, v := range b.Versions {
		if v.At <= moment {
			continue
		}
		ids = append(ids, v.Tables.Dropped...)
		for _, t := range v.Tables.Changed {
			if t.View != nil && t.View.Unpopulated {
				ids = append(ids, t.ID)
			}
		}
	}
	return ids
}
