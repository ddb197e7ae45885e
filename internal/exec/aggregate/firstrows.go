package aggregate

import (
	"math"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/types/coltype"
)

// firstRows is the Slider of the functions whose result consists of the first rows of a frame in
// some order. A result costs time in proportion to its size.
type firstRows struct {
	all      Groups
	name     string // of the function, for errors
	limit    int    // of the rows in a result
	backward bool   // the last rows count instead
	emit     func(Groups, *columnar.Vector) error

	present RankSet
	n       int // of present
	last    int // the greatest rank that can change the last result
	rows    []int32
	offsets [2]int32
}

func (s firstRows) slide(all Groups) (Slider, error) {
	s.all, s.last = all, math.MaxInt
	return &s, s.present.Init(len(all.Order), all.Account)
}

// concatenating returns the Sliding of a function that concatenates all rows.
func concatenating(name string, emit func(Groups, *columnar.Vector) error) *Sliding {
	return &Sliding{New: firstRows{name: name, limit: math.MaxInt, emit: emit}.slide}
}

// picking returns the Sliding of a function that returns the value of the first or the last row.
func picking(key *SortKey, last bool) *Sliding {
	return &Sliding{Key: key, New: firstRows{limit: 1, backward: last, emit: func(g Groups, out *columnar.Vector) error {
		switch values := g.Args[0]; {
		case len(g.Order) == 0 || values.IsNull(int(g.Order[0])):
			appendNull(out)
		case values.Width() == 0 && coltype.LayoutOf(values.Type()) != coltype.Bytes:
			values.Gather(g.Order, out)
		default:
			appendStored(out, values, g.Order[0])
		}
		return nil
	}}.slide}
}

func (s *firstRows) Free() {
	s.present.Free()
	s.rows = mem.Free(s.all.Account, s.rows)
}

// oriented converts between positions in Groups.Order and members of present.
func (s *firstRows) oriented(rank int) int {
	if s.backward {
		return len(s.all.Order) - 1 - rank
	}
	return rank
}

func (s *firstRows) Add(rank int, count int32) bool {
	rank, s.n = s.oriented(rank), s.n+int(count)
	s.present.Toggle(rank)
	return rank <= s.last
}

func (s *firstRows) AppendResult(out *columnar.Vector) (err error) {
	n, acct := min(s.n, s.limit), s.all.Account
	s.rows, err = mem.Grow(acct, s.rows[:0], n)
	if err != nil {
		return err
	}
	for s.last = -1; len(s.rows) < n; {
		s.last = s.present.Next(s.last + 1)
		s.rows = append(s.rows, s.all.Order[s.oriented(s.last)])
	}
	if n < s.limit {
		s.last = math.MaxInt
	}
	if n > 1 {
		if size := n*s.all.Args[0].Width() + rowstore.StoredBytes(s.all.Args, s.rows); size > mem.MaxText {
			if limit := mem.ValueLimit(mem.BudgetOf(acct)); size > limit {
				return mem.ValueTooLarge("a result of "+s.name, limit)
			}
		}
	}
	s.offsets[1] = int32(n)
	return s.emit(Groups{Args: s.all.Args, Order: s.rows, Offsets: s.offsets[:], Account: acct}, out)
}
