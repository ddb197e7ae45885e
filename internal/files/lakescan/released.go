package lakescan

import (
	"context"

	"skein/internal/files/lake"
	"skein/internal/files/store"
)

// releasedPairs is the most pairs of a data file and a delete file that release 0.3 could read.
const releasedPairs = 1_000_000

// PlanOfRelease03 returns the plan that NewPlan made without footers in release 0.3, whose digest is in
// the journals of its loads. The plan has the same rows in the same order as today's, but other lists of
// delete files. It is nil for a snapshot that was too large for that release.
func PlanOfRelease03(ctx context.Context, s *store.Store, snapshot *lake.Snapshot) (*Plan, error) {
	t, err := NewTable(snapshot, nil)
	if err != nil {
		return nil, err
	}
	listed, err := snapshot.Select(ctx, lake.Selection{AllDeletes: true})
	if err != nil {
		return nil, err
	}
	positions, equalities := byFirstUse[lake.File]{all: listed.Positions}, byFirstUse[lake.Equality]{all: listed.Equalities}
	out := *listed
	out.Files = nil
	for _, f := range listed.Files {
		f.Positions, f.Equalities = positions.renumber(f.Positions), equalities.renumber(f.Equalities)
		out.Files = append(out.Files, f)
		if positions.pairs+equalities.pairs > releasedPairs {
			return nil, nil
		}
	}
	out.Positions, out.Equalities = positions.used, equalities.used
	return t.plan(ctx, s, &out, func(*lake.DataFile) bool { return false }, deleteLister{})
}

// byFirstUse orders delete files by the first data file that they apply to.
type byFirstUse[T any] struct {
	all, used []T
	moved     map[int32]int32 // from indexes in all to those in used
	pairs     int
}

func (o *byFirstUse[T]) renumber(runs lake.Runs) lake.Runs {
	if o.moved == nil {
		o.moved = map[int32]int32{}
	}
	indexes := runs.Indexes()
	for k, i := range indexes {
		if _, known := o.moved[i]; !known {
			o.moved[i], o.used = int32(len(o.used)), append(o.used, o.all[i])
		}
		indexes[k] = o.moved[i]
	}
	o.pairs += len(indexes)
	return lake.RunsOf(indexes...)
}
