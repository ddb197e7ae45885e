package storage

import (
	"math"
	"slices"

	"skein/catalog"
	"skein/storage/internal/encoding"
	"skein/storage/internal/manifest"
)

// settled records that a turn has found no work in a quiet tablet, and how long that stays true. Later turns then skip the
// search, which visits every segment. The zero value covers nothing.
type settled struct {
	inputs turnInputs
	// The lowest values of these cutoffs that may bring work.
	moved, expired, times uint64
}

// turnInputs is all that decides the work of a turn, except the timestamps of its cutoffs.
type turnInputs struct {
	instance, analyses    uint64
	manifest              sliceIdentity[*manifest.Entry]
	history               sliceIdentity[*manifest.HistorySegment]
	table                 *catalog.Table
	spans                 *spanState
	columns               int    // with the dropped ones that must stay
	newestRun             uint64 // Runs replace index pages.
	format                encoding.Format
	quiet, retired, short bool
}

// sliceIdentity compares immutable slices without reading their elements.
type sliceIdentity[T any] struct {
	first *T
	n     int
}

func identityOf[T any](s []T) sliceIdentity[T] {
	if len(s) == 0 {
		return sliceIdentity[T]{}
	}
	return sliceIdentity[T]{&s[0], len(s)}
}

func (t *Tablet) turnInputs(v *view, table *catalog.Table, cut *cutoffs) turnInputs {
	return turnInputs{
		instance: v.instance, manifest: identityOf(v.manifest), history: identityOf(v.history.segments),
		spans: v.spans, table: table, columns: len(cut.table.Columns), format: t.store.format(), newestRun: slices.Max(append(v.runs.IDs(), 0)),
		quiet: t.expiry.idleFor(t.store.opts.QuietAfter), retired: cut.retired, short: cut.short, analyses: t.sketches.analyses.Load(),
	}
}

// newSettled describes a view in which a turn has found no work.
func newSettled(inputs turnInputs, v *view, cut *cutoffs) settled {
	s := settled{inputs, math.MaxUint64, math.MaxUint64, math.MaxUint64}
	for _, seg := range v.manifest {
		if seg.Dropped > cut.moved {
			s.moved = min(s.moved, seg.Dropped)
		}
		if seg.Deletes != nil && seg.LastDelete() > cut.moved {
			s.moved = min(s.moved, max(seg.Deletes.MinTS, cut.moved+1))
		}
		if isCold(seg) && seg.LiveRows() == 0 {
			s.expired = min(s.expired, seg.LastDelete())
		}
		s.expired = min(s.expired, coalescibleAt(seg, cut.expired))
		s.times = min(s.times, max(trimmableAt(seg), cut.times+1))
	}
	for _, h := range v.history.segments {
		s.expired = min(s.expired, h.Deleted[min(h.SharesDeleted(cut.expired)+1, manifest.Shares)])
	}
	return s
}

// covers reports whether a turn would still find no work.
func (s *settled) covers(inputs turnInputs, cut *cutoffs) bool {
	return inputs == s.inputs && cut.moved < s.moved && cut.expired < s.expired && cut.times < s.times
}
