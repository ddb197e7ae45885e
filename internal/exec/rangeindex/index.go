package rangeindex

import (
	"context"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/sorting"
	"skein/planner"
)

// Rows are the rows to index.
type Rows struct {
	Store  *rowstore.Store
	Schema *arrow.Schema
	Read   []bool // by column: a bound may read it
	// GroupOf is the group of each row, below Groups, or -1 to leave the row out. If it is nil,
	// all rows are in group 0.
	GroupOf []int32
	Groups  int
	// Done, if not nil, reports that searches need not find a row any more. Once true it stays
	// true. Searches remove such rows from the index as they meet them.
	Done func(row int32) bool
}

// Index holds stored rows in the order of their group and first bound. Several goroutines may
// search it at once. Its memory belongs to the account that built it.
type Index struct {
	bounds    []indexedBound
	starts    []int32   // group g has the positions from starts[g] up to starts[g+1]
	rows      []int32   // by position
	sorted    []uint64  // by position: the word of the first bound
	directory directory // of sorted
	tree      tree
	// reach has, by position, the running minimum of the tree's first dimension within the group. It is nil if no bound
	// has a dimension.
	reach []uint64
	done  func(row int32) bool
	exact bool // no operand failed
}

// indexedBound is a bound and the way in which the index answers it.
type indexedBound struct {
	planner.RangeBound
	ranks *ranks // of its operand, or nil
	open  bool   // a row without a value may satisfy it
	// dimension is its place in the tree, or -1 if a binary search answers it.
	dimension int
}

// Build indexes rows for at least one bound.
func Build(ctx context.Context, rows Rows, bounds []planner.RangeBound, acct *mem.Account) (*Index, error) {
	x := &Index{bounds: make([]indexedBound, len(bounds)), done: rows.Done, exact: true}
	columns := make([]*column, len(bounds))
	for i, b := range bounds {
		if same := slices.IndexFunc(bounds[:i], func(o planner.RangeBound) bool { return planner.EqualExpr(o.Build, b.Build) }); same >= 0 {
			columns[i] = columns[same]
		} else {
			c, err := loadColumn(ctx, rows, b.Build, acct)
			if err != nil {
				return nil, err
			}
			defer func() { mem.Free(acct, c.words); mem.Free(acct, c.states) }()
			columns[i] = c
		}
		fails := slices.Contains(columns[i].states, failed)
		x.bounds[i] = indexedBound{RangeBound: b, ranks: columns[i].ranks, open: fails || (b.NullBuild || b.NullProbe) && slices.Contains(columns[i].states, null)}
		x.exact = x.exact && !fails
	}
	if err := x.sort(ctx, rows, columns, acct); err != nil {
		return nil, err
	}
	var err error
	x.directory, err = newDirectory(x.starts, x.sorted, acct)
	if err != nil {
		return nil, err
	}
	return x, x.buildTree(columns, acct)
}

// sort sets starts, rows and sorted. It leaves out the rows that a NULL keeps from matching.
func (x *Index) sort(ctx context.Context, rows Rows, columns []*column, acct *mem.Account) (err error) {
	n := rows.Store.Len()
	x.rows, err = mem.Grow[int32](acct, nil, n)
	if err != nil {
		return err
	}
	words, err := allocate[uint64](acct, n)
	if err != nil {
		return err
	}
	defer mem.Free(acct, words)
next:
	for row := range int32(n) {
		if rows.GroupOf != nil && rows.GroupOf[row] < 0 {
			continue
		}
		for i, c := range columns {
			if c.states[row] == null && !x.bounds[i].NullBuild && !x.bounds[i].NullProbe {
				continue next
			}
		}
		x.rows, words[row] = append(x.rows, row), columns[0].wordFor(&x.bounds[0].RangeBound, row)
	}
	if err := sorting.OrderByWords(ctx, x.rows, words, acct); err != nil {
		return err
	}
	if err := x.group(rows, acct); err != nil {
		return err
	}
	x.sorted, err = allocate[uint64](acct, len(x.rows))
	if err != nil {
		return err
	}
	return mem.InChunks(acct, x.rows, func(from int, piece []int32) {
		for i, row := range piece {
			x.sorted[from+i] = words[row]
		}
	})
}

// group brings the rows of each group together, and keeps their order.
func (x *Index) group(rows Rows, acct *mem.Account) error {
	if rows.GroupOf == nil {
		x.starts = []int32{0, int32(len(x.rows))}
		return nil
	}
	// The start of group g is first kept at g+1, where filling moves it to the group's end.
	starts, err := allocate[int32](acct, rows.Groups+2)
	if err != nil {
		return err
	}
	grouped, err := allocate[int32](acct, len(x.rows))
	if err != nil {
		return err
	}
	for _, row := range x.rows {
		starts[rows.GroupOf[row]+2]++
	}
	for g := 1; g < len(starts); g++ {
		starts[g] += starts[g-1]
	}
	err = mem.InChunks(acct, x.rows, func(_ int, piece []int32) {
		for _, row := range piece {
			at := &starts[rows.GroupOf[row]+1]
			grouped[*at] = row
			*at++
		}
	})
	mem.Free(acct, x.rows)
	x.starts, x.rows = starts, grouped
	return err
}

// buildTree gives a dimension of the tree to each bound that the sorted words cannot answer.
func (x *Index) buildTree(columns []*column, acct *mem.Account) error {
	width := 0
	for i := range x.bounds {
		b := &x.bounds[i]
		b.dimension = -1
		if i > 0 && (columns[i] != columns[0] || b.open || x.bounds[0].open) {
			b.dimension = width
			width++
		}
	}
	bounded := width > 0
	if x.done != nil {
		width++ // with a limit of 0, so that no search accepts a removed position
	}
	if width == 0 {
		return nil
	}
	leaves, err := allocate[uint64](acct, width*len(x.rows))
	if err != nil {
		return err
	}
	for i := range x.bounds {
		b := &x.bounds[i]
		if b.dimension < 0 {
			continue
		}
		err := mem.InChunks(acct, x.rows, func(from int, piece []int32) {
			for k, row := range piece {
				leaves[(from+k)*width+b.dimension] = columns[i].wordFor(&b.RangeBound, row)
			}
		})
		if err != nil {
			return err
		}
	}
	x.tree, err = newTree(leaves, width, acct)
	if err != nil || !bounded {
		return err
	}
	x.reach, err = allocate[uint64](acct, len(x.rows))
	if err != nil {
		return err
	}
	for g := 1; g < len(x.starts); g++ {
		least := uint64(math.MaxUint64)
		for at := int(x.starts[g-1]); at < int(x.starts[g]); at++ {
			least = min(least, leaves[at*width])
			x.reach[at] = least
		}
	}
	return nil
}
