package eval

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/planner"
)

// pivotCellNode computes planner.PivotCellFunc. The cells of a PIVOT share one index, so each visits only its own values.
type pivotCellNode struct {
	numbers, values node
	number          int
	index           *cellIndex
	scatter         *callNode // has the result, and accounts for its memory
}

func (c *compiler) pivotCell(x *planner.Call) (node, error) {
	args, err := c.compileAll(x.Args)
	if err != nil {
		return nil, err
	}
	number := int64(0)
	if (len(args) == 3 || len(args) == 4) && arrow.TypeEqual(args[0].typ(), arrow.ListOf(catalog.Integer)) && arrow.TypeEqual(args[1].typ(), arrow.ListOf(x.DataType)) {
		if l, ok := x.Args[2].(*planner.Literal); ok {
			number, _ = l.Value.(int64)
		}
	}
	if number < 1 || number > planner.MaxPivotCells {
		return nil, execerr.Malformed("%s has invalid arguments", x)
	}
	n := &pivotCellNode{numbers: args[0], values: args[1], number: int(number), index: new(cellIndex), scatter: &callNode{dt: catalog.PhysicalType(x.DataType)}}
	c.nodes = append(c.nodes, n.scatter)
	return n, nil
}

// pivotRead compiles planner.PivotReadFunc, which remains in a plan whose columns are not pruned.
func (c *compiler) pivotRead(x *planner.Call) (node, error) {
	if len(x.Args) != 3 || !arrow.TypeEqual(x.Args[0].Type(), x.DataType) {
		return nil, execerr.Malformed("%s has invalid arguments", x)
	}
	return c.compile(x.Args[0])
}

func (n *pivotCellNode) typ() arrow.DataType { return n.scatter.dt }

func (n *pivotCellNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	x := n.index
	if _, shared := n.numbers.(*columnNode); !shared || !x.built {
		indexed := sel
		if shared { // Another cell may need other rows.
			indexed = b.Sel
		}
		numbers, err := n.numbers.eval(b, indexed)
		if err != nil {
			return nil, err
		}
		x.build(numbers, vec.Rows(indexed, b.Len))
	}
	values, err := n.values.eval(b, sel)
	if err != nil {
		return nil, err
	}
	if x.locate(n.number, values, sel); len(x.rows) == 0 {
		return columnar.NewNull(n.typ(), b.Len), nil
	}
	s := n.scatter
	s.out = columnar.Vector{Type: s.dt, Len: b.Len}
	s.f = kernel.Frame{N: b.Len, Sel: x.rows, Out: &s.out, Scratch: &s.mem}
	return &s.out, s.f.Place(values.Children[0], x.elements)
}

// cellIndex sorts the elements of a batch's lists of numbers by their value.
type cellIndex struct {
	built  bool
	starts []int32 // number k has places[starts[k]:starts[k+1]]
	places []listPlace

	rows, elements []int32 // the result of locate
}

// listPlace is a position within the list of a row.
type listPlace struct{ row, offset int32 }

func (x *cellIndex) Invalidate() { x.built = false }

// build is a counting sort. NULL and the numbers that no cell has count as 0.
func (x *cellIndex) build(lists *columnar.Vector, rows []int32) {
	elements := lists.Children[0]
	numbers := columnar.Values[uint32](elements)
	numberAt := func(at int) uint32 {
		if elements.IsNull(at) || numbers[at&kernel.RowMask(elements)] > planner.MaxPivotCells {
			return 0
		}
		return numbers[at&kernel.RowMask(elements)]
	}
	// The start of number k is first kept at k+1, where filling moves it to the number's end.
	x.built, x.starts = true, kernel.Sized(x.starts, planner.MaxPivotCells+3)
	clear(x.starts)
	for _, row := range rows {
		for at, to := lists.Elements(int(row)); at < to; at++ {
			x.starts[numberAt(at)+2]++
		}
	}
	for k := 1; k < len(x.starts); k++ {
		x.starts[k] += x.starts[k-1]
	}
	x.places = kernel.Sized(x.places, int(x.starts[len(x.starts)-1]))
	for _, row := range rows {
		from, to := lists.Elements(int(row))
		for at := from; at < to; at++ {
			next := &x.starts[numberAt(at)+1]
			x.places[*next] = listPlace{row, int32(at - from)}
			*next++
		}
	}
}

// locate finds the rows of sel that have a value for a number, and the positions of those values among the elements of lists.
func (x *cellIndex) locate(number int, lists *columnar.Vector, sel []int32) {
	x.rows, x.elements = x.rows[:0], x.elements[:0]
	for _, p := range x.places[x.starts[number]:x.starts[number+1]] {
		for len(sel) > 0 && sel[0] < p.row {
			sel = sel[1:]
		}
		if sel != nil && (len(sel) == 0 || sel[0] != p.row) {
			continue
		}
		from, to := lists.Elements(int(p.row))
		if at := from + int(p.offset); at < to && !lists.Children[0].IsNull(at) {
			x.rows, x.elements = append(x.rows, p.row), append(x.elements, int32(at))
		}
	}
}
