package eval

import (
	"errors"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/coltype"
	"skein/planner"
)

// pathNode computes nested JSON extractions from a column in one step. All pathNodes of a
// column share one parse of each document.
type pathNode struct {
	column  int
	path    jsonfn.Path
	fused   *callNode // gets its kernel from ShareIndexes
	general node      // the extractions one by one
}

// jsonPath returns the column that e extracts from, and the path. The column is nil if e is
// anything else.
func jsonPath(e planner.Expr) (column *planner.Column, path jsonfn.Path) {
	switch x := e.(type) {
	case *planner.Column:
		return x, path
	case *planner.Cast: // to json, which only validates
		if c, ok := x.Arg.(*planner.Column); ok && x.DataType == catalog.JSON && (coltype.IsUTF8(c.DataType) || coltype.IsJSON(c.DataType)) {
			return c, path
		}
	case *planner.Call:
		if len(x.Args) < 2 || !coltype.IsJSON(x.Args[0].Type()) && !coltype.IsUTF8(x.Args[0].Type()) {
			break
		}
		if x.Func == MemberFunc {
			column, path = jsonPath(x.Args[0])
			return column, path.Wrapped()
		}
		var args []*columnar.Vector
		for _, arg := range x.Args[1:] {
			l, ok := arg.(*planner.Literal)
			if !ok {
				return nil, path
			}
			v, err := ConstVector(l, 1)
			if err != nil {
				return nil, path
			}
			args = append(args, v)
		}
		if _, nested := x.Args[0].(*planner.Call); nested && !coltype.IsJSON(x.Args[0].Type()) {
			break // the text that an extraction returns is another document
		}
		if column, path = jsonPath(x.Args[0]); column != nil {
			if path, ok := path.Then(x.Func, x.Args[0].Type(), args); ok {
				return column, path
			}
		}
	}
	return nil, path
}

func (c *compiler) pathNode(x *planner.Call, column *planner.Column, path jsonfn.Path) (node, error) {
	c.unfused = true
	general, err := c.compile(x)
	c.unfused = false
	if err != nil {
		return nil, err
	}
	documents, err := c.column(column)
	fused := &callNode{args: []node{documents}, dt: general.typ()}
	c.nodes = append(c.nodes, fused)
	return &pathNode{column: column.Index, path: path, fused: fused, general: general}, err
}

func (n *pathNode) typ() arrow.DataType { return n.general.typ() }

func (n *pathNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	v, err := n.fused.eval(b, sel)
	if errors.Is(err, jsonfn.ErrIrregular) {
		return n.general.eval(b, sel)
	}
	return v, err
}
