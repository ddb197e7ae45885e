package tabletscan

import (
	"slices"

	"skein/columnar"
	"skein/internal/exec/operator"
	"skein/planner"
	"skein/storage"
	"skein/worker/internal/pushdown"
)

// hintedScan is a part over the store's own scanner, which can use the metadata of
// segments. It implements operator.Scan.
type hintedScan struct {
	*part
	scanner *storage.Scanner
}

var _ operator.Scan = hintedScan{}

// position returns the position of an output column in the scanner, or false if it is hidden.
func (s hintedScan) position(column int) (int, bool) {
	if s.scan.layout.from != nil {
		column = s.scan.layout.from[column]
	}
	return column, column >= 0 && column < len(s.scan.layout.stored)
}

func (s hintedScan) SkipUnless(column int, mayHold func(low, high int64) bool) {
	if at, ok := s.position(column); ok {
		s.scanner.SkipUnless(at, mayHold)
	}
}

func (s hintedScan) SkipUnlessAmong(column int, keys func() [][]byte) {
	if at, ok := s.position(column); ok && pushdown.HasZoneOrder(s.scan.schema.Field(column).Type) {
		s.scanner.SkipUnlessAmong(at, keys)
	}
}

func (s hintedScan) ReadBestFirst(keys []planner.SortKey, bound func() [][]byte) {
	var order []storage.OrderKey
	for _, key := range keys {
		at, ok := s.orderColumn(key.Column)
		if !ok {
			break
		}
		order = append(order, storage.OrderKey{Column: at, Descending: key.Descending, NullsFirst: key.NullsFirst})
	}
	if order != nil {
		s.scanner.ReadBestFirst(order, bound)
	}
}

// orderColumn returns an output column as that of a storage.OrderKey, or false if blocks have no bounds for it.
func (s hintedScan) orderColumn(column int) (int, bool) {
	switch s.scan.plan.Projection[column] {
	case planner.TabletColumn:
		return storage.ByTablet, true
	case planner.RowIDColumn:
		return storage.ByRowID, true
	}
	at, ok := s.position(column)
	return at, ok && pushdown.HasZoneOrder(s.scan.schema.Field(column).Type)
}

// KeepOrder implements operator.OrderedScan. A morsel is one block.
func (s hintedScan) KeepOrder(morsels operator.Morsels) bool {
	s.scanner.KeepOrder(morsels.Begin)
	return true
}

// Progress implements operator.Progressor.
func (s hintedScan) Progress() float64 {
	done, blocks := s.scanner.Progress()
	return float64(done) / float64(max(1, blocks))
}

// FillLate implements operator.LateScan.
func (s hintedScan) FillLate() operator.Fill {
	s.scanner.ReadLate()
	s.scanner.ReadIDsLate()
	return func(column int, sel []int32) (err error) {
		if at, ok := s.position(column); ok {
			err = s.scanner.Read(at, sel)
		} else if s.scan.plan.Projection[column] == planner.RowIDColumn {
			err = s.scanner.ReadIDs()
		}
		return s.failed(err)
	}
}

// DeferRowIDs implements operator.RowIDScan.
func (s hintedScan) DeferRowIDs(column int) func() error {
	projection := s.scan.plan.Projection
	if slices.Index(projection, planner.RowIDColumn) != column || slices.Contains(projection[column+1:], planner.RowIDColumn) {
		return nil
	}
	s.scanner.ReadIDsLate()
	return func() error { return s.failed(s.scanner.ReadIDs()) }
}

func (s hintedScan) failed(err error) error {
	if err == nil {
		return nil
	}
	return s.scan.store.Failed(s.tablet(), err)
}

// OnlyFilters implements operator.FilterOnlyScan.
func (s hintedScan) OnlyFilters(scan *planner.TabletScan) error {
	if predicates, complete := pushdown.Whole(scan); complete {
		return s.scanner.OnlyTests(predicates)
	}
	return nil
}

// OnlyLengths implements operator.LengthsOnlyScan.
func (s hintedScan) OnlyLengths(column int) {
	if at, ok := s.position(column); ok {
		s.scanner.OnlyLengths(at)
	}
}

func (s hintedScan) Summarize(statistics []operator.Statistic) [][]*columnar.Vector {
	kinds := map[planner.AggFunc]storage.StatisticKind{planner.Count: storage.CountValues, planner.Min: storage.Minimum, planner.Max: storage.Maximum}
	wanted := make([]storage.Statistic, len(statistics))
	for i, of := range statistics {
		if of.Column < 0 {
			continue // CountRows
		}
		at, ok := s.position(of.Column)
		if !ok {
			return nil
		}
		wanted[i] = storage.Statistic{Kind: kinds[of.Func], Column: at}
	}
	return s.scanner.Summarize(wanted)
}
