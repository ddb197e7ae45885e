package scan

import (
	"slices"

	"skein/storage/internal/segment"
)

// OnlyTests says that the scan's one column serves only to evaluate some predicates. A segment
// whose zone map shows that all rows satisfy them is then not decoded. Each of its rows has the
// segment's greatest value instead of its own.
//
// It must be called before the first Next of any scanner, and applies to all of them.
func (s *Scanner) OnlyTests(predicates []segment.Predicate) error {
	sc, table := s.scan, s.scan.reader.Table()
	filters, err := segment.CompilePredicates(table, predicates)
	if err != nil || len(sc.columns) != 1 {
		return err
	}
	for _, u := range s.queue.units {
		meta := u.segment.Meta
		if u.row != nil || slices.ContainsFunc(filters, func(f segment.Filter) bool { return !f.HoldsFor(table, meta) }) {
			continue
		}
		if greatest := meta.Extreme(table, sc.columns[0], true); greatest != nil {
			u.standIn = greatest
			u.skipped.Store(int64(u.blocks()))
		}
	}
	return nil
}
