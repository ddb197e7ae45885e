package worker

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/operator"
	"skein/internal/files/frames"
	"skein/internal/files/lakescan"
	"skein/internal/files/source"
	"skein/internal/types/datum"
	"skein/worker/internal/pushdown"
)

// fileHints holds the runtime filters and other hints that downstream operators have pushed into a scan. Only the scan
// of a lake table uses them all. That of a frame uses counts.
type fileHints struct {
	counts bool
	tests  []lakescan.Test
}

var (
	_ operator.CountingScan = (*fileScanOp)(nil)
	_ operator.SkippingScan = (*fileScanOp)(nil)
)

// OnlyCounts implements operator.CountingScan.
func (o *fileScanOp) OnlyCounts() {
	o.hints.counts = o.table != nil || len(o.plan.Files) > 0 && frames.IsFrame(&o.plan.Files[0])
}

// SkipUnless implements operator.SkippingScan.
func (o *fileScanOp) SkipUnless(column int, mayHold func(low, high int64) bool) {
	o.testRanges(column, func(both *columnar.Vector) bool {
		if both.Type.ID() == arrow.DECIMAL64 {
			unscaled := columnar.Values[int64](both)
			return mayHold(unscaled[0], unscaled[1])
		}
		low, integer := datum.At(both, 0).(int64)
		return !integer || mayHold(low, datum.At(both, 1).(int64))
	})
}

// SkipUnlessAmong implements operator.SkippingScan.
func (o *fileScanOp) SkipUnlessAmong(column int, keys func() [][]byte) {
	if dt := o.schema.Field(column).Type; !pushdown.HasZoneOrder(dt) || arrow.IsFloating(dt.ID()) {
		return
	}
	o.testRanges(column, func(both *columnar.Vector) bool {
		sought, columns := keys(), []*columnar.Vector{both}
		low, high := catalog.AppendKey(nil, columns, 0), catalog.AppendKey(nil, columns, 1)
		return sought == nil || slices.ContainsFunc(sought, func(key []byte) bool { return bytes.Compare(low, key) <= 0 && bytes.Compare(key, high) <= 0 })
	})
}

// testRanges adds a test of an output column's least and greatest value.
func (o *fileScanOp) testRanges(column int, mayPass func(both *columnar.Vector) bool) {
	o.hints.tests = append(o.hints.tests, lakescan.Test{Column: o.plan.Projection[column], MayPass: func(b source.Bounds) bool {
		return b.Range == nil || mayPass(b.Range)
	}})
}
