package datesurvey

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar/dateorder"
	"skein/planner"
	"skein/sql/internal/querybind"
)

// finding is the evidence of a source.
type finding struct {
	source
	evidence dateorder.Evidence
	// isSufficient says that no value that matters has stayed unread.
	isSufficient bool
}

// sampleRows is the number of values in a sample.
const sampleRows = 10_000

// evidence returns what the values of a source show.
func (s *Survey) evidence(from source) (finding, error) {
	for _, known := range s.known {
		if known.node == from.node && planner.EqualExpr(known.value, from.value) {
			return known, nil
		}
	}
	found, isComplete, err := s.read(from)
	if err != nil {
		return found, err
	}
	if scan, ok := from.node.(*planner.Scan); ok && found.evidence.IsOpen() {
		hints, err := s.hints(scan, from.value)
		if err != nil {
			return found, err
		}
		found.evidence = found.evidence.With(hints)
	}
	if isComplete {
		s.known = append(s.known, found)
	}
	return found, nil
}

// read reads all values of a source, unless that would cost far more than the statement and fewer values are enough.
func (s *Survey) read(from source) (found finding, isComplete bool, err error) {
	found.source = from
	add := func(bits int32) { found.evidence |= dateorder.Evidence(bits) }
	if from.isLookup() && from.selected != nil {
		hasAll, err := s.search(from.selected.node, []planner.Expr{from.selected.value}, 0, add)
		found.isSufficient = hasAll && !found.evidence.NeedsColumn()
		if err != nil || found.isSufficient {
			return found, false, err
		}
	}
	values, isIndexed, mayNotEnd := []planner.Expr{from.value}, s.isIndexed(from), s.mayNotEnd(from)
	if from.isLookup() || isIndexed || mayNotEnd {
		hasAll, err := s.search(from.node, values, sampleRows, add)
		agreesWithIndex := isIndexed && !found.evidence.NeedsColumn()
		found.isSufficient = hasAll || found.evidence.ConfirmsAuto() || agreesWithIndex
		if err != nil || found.isSufficient || mayNotEnd {
			return found, hasAll, err
		}
	}
	hasAll, err := s.search(from.node, values, 0, add)
	found.isSufficient = hasAll
	return found, hasAll, err
}

// mayNotEnd reports whether a source may have endless rows, of which the statement or its client takes only the first.
func (s *Survey) mayNotEnd(from source) bool {
	storesAll := s.stores && !from.partial
	plan, ok := s.selfContained(from.node)
	return ok && !storesAll && mayBeEndless(plan)
}

// hints returns what the other columns of a file or a frame show. Those of a table may come from anywhere.
func (s *Survey) hints(scan *planner.Scan, own planner.Expr) (hints dateorder.Evidence, err error) {
	isCopiedFrame := scan.Files == nil && scan.Table.Temporary != nil
	if !isCopiedFrame && (scan.Files == nil || scan.Files.Redacted) {
		return 0, nil
	}
	var others []planner.Expr
	schema := scan.Schema()
	surveyed := planner.ColumnsOf(own, schema.NumFields())
	for i, f := range schema.Fields() {
		isUnreadable := scan.Files != nil && slices.Contains(scan.Files.Unreadable, scan.Projection[i])
		switch {
		case dateorder.IsDated(f.Type):
			hints |= dateorder.Showing(dateorder.Order(s.binder.Files.Mark(scan, i, querybind.DateOrderKey)))
		case f.Type.ID() == arrow.STRING && !isUnreadable && !slices.Contains(surveyed, i):
			others = append(others, s.binder.Types.Dates.Evidence(planner.ColumnOf(schema, i)))
		}
	}
	if len(others) > 0 {
		_, err = s.search(scan, others, 0, func(bits int32) { hints |= dateorder.Evidence(bits).Hint() })
	}
	return hints, err
}
