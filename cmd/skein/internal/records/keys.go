package records

import (
	"slices"
	"strconv"
	"strings"

	"skein/internal/base/coltype"
)

// KeysOf returns a text for the primary key of each row of a step. Keys that are equal in the table have equal texts.
// padded names the columns of type char(n), which the schema does not tell from other text.
func (t Table) KeysOf(step Step, padded []string) []string {
	spellings, columns := make([]func(string) string, len(t.Key)), columnsOf(t.Schema)
	for i, name := range t.Key {
		at := t.Schema.FieldIndices(name)[0]
		switch {
		case coltype.IsNumeric(columns.Field(at).Type):
			spellings[i] = withoutTrailingZeros
		case slices.Contains(padded, name):
			spellings[i] = func(text string) string { return strings.TrimRight(text, " ") }
		default:
			spellings[i] = func(text string) string { return text }
		}
	}
	keys := make([]string, 0, len(step.Records))
	var key []byte
	for _, rows := range step.Rows {
		ordinals := make([]int, len(t.Key))
		for i, name := range t.Key {
			ordinals[i] = step.Schema.FieldIndices(name)[0]
		}
		for row := range int(rows.NumRows()) {
			key = key[:0]
			for i, at := range ordinals {
				key = strconv.AppendQuote(key, spellings[i](rows.Column(at).ValueStr(row)))
			}
			keys = append(keys, string(key))
		}
	}
	return keys
}

func withoutTrailingZeros(number string) string {
	if !strings.Contains(number, ".") {
		return number
	}
	return strings.TrimSuffix(strings.TrimRight(number, "0"), ".")
}

// Select returns the step with only the rows for which keep is true. It shares their memory.
func (s Step) Select(keep []bool) Step {
	out := s
	out.Rows, out.Records, out.Moves = nil, selected(s.Records, keep), selected(s.Moves, keep)
	for _, rows := range s.Rows {
		n := int(rows.NumRows())
		for from := 0; from < n; from++ {
			to := from
			for to < n && keep[to] {
				to++
			}
			if to > from {
				out.Rows = append(out.Rows, rows.NewSlice(int64(from), int64(to)))
			}
			from = to
		}
		keep = keep[n:]
	}
	return out
}

func selected[T any](values []T, keep []bool) (kept []T) {
	for i, value := range values {
		if keep[i] {
			kept = append(kept, value)
		}
	}
	return kept
}
