package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// The binder chooses avg_instant for avg of dates and timestamps.
func init() {
	register(Func{
		Name: "avg_instant",
		Params: []Param{{
			Accepts: func(dt arrow.DataType) bool { return dt.ID() == arrow.DATE32 || dt.ID() == arrow.TIMESTAMP },
			Untyped: catalog.Timestamp,
			Convert: func(dt arrow.DataType) arrow.DataType {
				if dt.ID() == arrow.DATE32 {
					return catalog.Timestamp
				}
				return dt
			},
		}},
		Result: firstArg,
		State:  opaqueState,
		New: func(in Input) (Accumulator, error) {
			return &fixedState[instants]{
				in: in, returns: arrow.TIMESTAMP, merge: (*instants).merge, result: (*instants).mean,
				add: func(groups []instants, b *columnar.Batch, ids []int32) {
					v := b.Cols[in.Columns[0]]
					values, infinity := columnar.Values[int64](v), coltype.Infinity(v.Type)
					forEachValue(v, b, ids, func(row int, id int32) { groups[id].add(values[row], infinity) })
				},
			}, nil
		},
	})
}

// instants holds the sum of timestamps, and the infinite ones among them.
type instants struct {
	sum                 i128.Int
	n, earliest, latest int64 // The last two are 0 or infinite.
}

func (s *instants) add(t, infinity int64) {
	s.sum, s.n = s.sum.Add(i128.From64(t)), s.n+1
	if infinity != 0 && t >= infinity {
		s.latest = t
	} else if infinity != 0 && t <= -infinity {
		s.earliest = t
	}
}

func (s *instants) merge(o *instants) {
	*s = instants{s.sum.Add(o.sum), s.n + o.n, min(s.earliest, o.earliest), max(s.latest, o.latest)}
}

func (s *instants) mean(out *columnar.Vector) error {
	switch {
	case s.n == 0:
		appendNull(out)
	case s.earliest != 0 && s.latest != 0:
		return sqlstate.New(sqlstate.DatetimeOverflow, "infinity and -infinity have no average")
	case s.earliest != 0 || s.latest != 0:
		appendFixed(out, s.earliest+s.latest)
	default:
		mean, _ := s.sum.DivMod64(uint64(s.n))
		appendInteger(out, mean)
	}
	return nil
}
