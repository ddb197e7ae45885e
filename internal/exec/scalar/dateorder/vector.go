package dateorder

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// IsDated reports whether a type is DATE or a timestamp.
func IsDated(dt arrow.DataType) bool { return dt.ID() == arrow.DATE32 || dt.ID() == arrow.TIMESTAMP }

// HasDates reports whether IsDated holds for a type or one of its parts.
func HasDates(dt arrow.DataType) bool {
	return IsDated(dt) || slices.ContainsFunc(coltype.Parts(dt), HasDates)
}

// AsTexts returns a type with text in place of its dates.
func AsTexts(dt arrow.DataType) arrow.DataType {
	switch {
	case IsDated(dt):
		return catalog.Text
	case HasDates(dt):
		return coltype.MapParts(dt, func(_ int, part arrow.DataType) arrow.DataType { return AsTexts(part) })
	}
	return dt
}

// Parses reports whether a cast between two types reads a date from text.
func Parses(from, to arrow.DataType) bool {
	if from.ID() == arrow.STRING {
		return HasDates(to)
	}
	partners, _ := coltype.PairParts(from, to)
	for i, at := range partners {
		if Parses(coltype.Parts(from)[i], coltype.Parts(to)[at]) {
			return true
		}
	}
	return false
}

// Survey returns the evidence of the texts in a vector that a cast to a type reads as dates.
func Survey(v *columnar.Vector, to arrow.DataType) (e Evidence) {
	if v.Type.ID() == arrow.STRING && IsDated(to) {
		for row := range v.Len {
			if !v.IsNull(row) {
				e |= EvidenceOf(v.BytesAt(row))
			}
		}
	}
	partners, _ := coltype.PairParts(v.Type, to)
	for i, at := range partners {
		e |= Survey(v.Children[i], coltype.Parts(to)[at])
	}
	return e
}

// Rewrite applies Append to the texts that Survey reads. It skips the rows that sel does not list,
// unless sel is nil. The result may share memory with v.
func (o Order) Rewrite(v *columnar.Vector, to arrow.DataType, sel []int32) (_ *columnar.Vector, err error) {
	if v.Type.ID() == arrow.STRING && IsDated(to) {
		return o.rewriteTexts(v, sel)
	}
	out := *v
	out.Children = slices.Clone(v.Children)
	if sel != nil && v.Type.ID() == arrow.LIST {
		sel = elementsOf(v, sel)
	}
	partners, _ := coltype.PairParts(v.Type, to)
	for i, at := range partners {
		out.Children[i], err = o.Rewrite(v.Children[i], coltype.Parts(to)[at], sel)
		if err != nil {
			return nil, err
		}
	}
	return &out, nil
}

// elementsOf returns the positions of the elements of some rows of a list.
func elementsOf(list *columnar.Vector, rows []int32) []int32 {
	elements := []int32{}
	for _, row := range rows {
		for at, end := list.Elements(int(row)); at < end; at++ {
			elements = append(elements, int32(at))
		}
	}
	return elements
}

func (o Order) rewriteTexts(v *columnar.Vector, sel []int32) (_ *columnar.Vector, err error) {
	if v, err = v.Flatten(); err != nil {
		return nil, err
	}
	out := &columnar.Vector{Type: v.Type, Len: v.Len, Valid: v.Valid, Offsets: make([]int32, v.Len+1)}
	out.Data = make([]byte, 0, v.Offsets[v.Len]-v.Offsets[0])
	for row := range v.Len {
		isSelected := sel == nil
		if len(sel) > 0 && int(sel[0]) == row {
			isSelected, sel = true, sel[1:]
		}
		if isSelected && !v.IsNull(row) {
			out.Data, err = o.Append(out.Data, v.BytesAt(row))
			if err != nil {
				return nil, err
			}
		}
		out.Offsets[row+1] = int32(len(out.Data))
	}
	return out, nil
}

// Stream rewrites a column that arrives in batches, and cannot be read twice.
type Stream struct {
	// Given is the order that the user has chosen, or Auto.
	Given Order
	// IsWhole says that the stream has all values of its column. See Evidence.Alone.
	IsWhole bool

	seen Evidence
	// ahead is the evidence of the batches that LookAhead has got.
	ahead Evidence
	used  Order
}

// Expect adds what a value of a later batch shows.
func (s *Stream) Expect(text string) {
	s.seen |= EvidenceOf([]byte(text)) &^ (openDotted | openSlashed)
}

// LookAhead adds what a batch shows that Next gets later. It reports whether the batches so far have ambiguous dates
// and show no order, so that it pays to wait for more.
func (s *Stream) LookAhead(v *columnar.Vector, to arrow.DataType) (isUndecided bool) {
	if s.Given != Auto {
		return false
	}
	s.ahead |= Survey(v, to)
	s.seen |= s.ahead &^ (openDotted | openSlashed)
	return s.ahead.has(openDotted|openSlashed) && !s.seen.has(notDMY|notMDY)
}

// Next rewrites a batch for a cast to a type. It fails if the batch shows that earlier ones were read in the wrong order.
func (s *Stream) Next(v *columnar.Vector, to arrow.DataType) (*columnar.Vector, error) {
	earlier, own := s.seen, Survey(v, to)
	if own == 0 {
		return v, nil
	}
	s.seen |= own
	order := s.Given
	if order == Auto && s.IsWhole {
		order = s.seen.Order()
	} else if order == Auto {
		order = s.seen.Alone()
	}
	if order != Unclear && earlier.Differ(s.used, order) {
		return nil, sqlstate.New(sqlstate.DatetimeOverflow, "a date shows the order %s, after earlier dates were read in another order", order).
			WithHint("SET %s = '%s', and send the rows again.", Setting, order)
	}
	s.used = order
	return order.Rewrite(v, to, nil)
}

// Notices is Evidence.Notices for the batches so far.
func (s *Stream) Notices(subject string) []string {
	if s.Given != Auto {
		return nil
	}
	return s.seen.Notices(subject, s.used)
}
