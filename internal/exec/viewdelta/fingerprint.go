package viewdelta

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// stateVersion must be raised when the stored rows of a stage get another meaning. Each view is then refreshed in full once.
const stateVersion = 1

func fingerprint(v *View) string {
	hash := sha256.New()
	d := &describer{out: hash, numbers: map[planner.Node]int{}}
	d.write(stateVersion)
	d.node(v.root)
	for _, s := range v.stages {
		if s.choosesRows() { // Release 0.5 stores other rows for the same node.
			d.write("chooses rows", s.number)
		}
	}
	return hex.EncodeToString(hash.Sum(nil)[:16])
}

// describer writes all that decides the rows of a plan, and no name.
type describer struct {
	out     io.Writer
	numbers map[planner.Node]int
}

func (d *describer) write(values ...any) { fmt.Fprintln(d.out, values...) }

func (d *describer) dataType(dt arrow.DataType) {
	d.write(catalog.TypeName(dt))
	for _, enum := range catalog.EnumsOf([]catalog.Column{{Type: dt}}) {
		fmt.Fprintf(d.out, "enum %d %q\n", enum.Object, enum.Values)
	}
}

func (d *describer) node(n planner.Node) {
	if p, ok := n.(*planner.Project); ok && onlyRenames(p) {
		d.node(p.Input)
		return
	}
	if number, ok := d.numbers[n]; ok {
		d.write("node", number)
		return
	}
	d.numbers[n] = len(d.numbers)
	fmt.Fprintf(d.out, "%T(", n)
	switch n := n.(type) {
	case *planner.Scan:
		// Plans read the old rows with today's constraints, and the optimizer relies on those.
		d.write(n.Table.ID)
		for _, c := range n.Table.PrimaryKey {
			d.write("key", n.Table.ColumnID(c))
		}
		for _, c := range n.Projection {
			d.write(n.Table.ColumnID(c), n.Table.Columns[c].Nullable)
			d.dataType(n.Table.Columns[c].Type)
		}
	case *planner.Values:
		d.write(len(n.Rows))
	case *planner.Unnest:
		d.write(n.Lists, n.Outer)
	case *planner.Join:
		d.write(n.Kind, n.On)
	case *planner.Aggregate:
		d.write(n.GroupBy)
		for _, c := range n.Calls {
			d.write(c.Func, c.Arg, c.Args, c.Distinct, c.OrderBy)
			d.dataType(c.DataType)
		}
	case *planner.Window:
		d.write(n.PartitionBy, n.OrderBy)
		for _, c := range n.Calls {
			d.windowCall(c)
		}
	}
	for _, e := range planner.NodeExprs(n) {
		planner.ContainsExpr(e, func(x planner.Expr) bool { d.term(x); return false })
	}
	for _, in := range n.Inputs() {
		d.node(in)
	}
	d.write(")")
}

func (d *describer) windowCall(c planner.WindowCall) {
	d.write(c.Func, c.Args, c.Distinct, c.OrderBy, c.IgnoreNulls, c.Frame.Mode, c.Frame.Exclude, c.Frame.Zone)
	d.dataType(c.DataType)
	for _, bound := range []planner.FrameBound{c.Frame.Start, c.Frame.End} {
		if d.write(bound.Kind); bound.Offset != nil {
			d.term(bound.Offset)
		}
	}
}

// term describes one operation of an expression, without its operands.
func (d *describer) term(e planner.Expr) {
	switch e := e.(type) {
	case *planner.Column:
		d.write("column", e.Index)
		return
	case *planner.Literal:
		fmt.Fprintf(d.out, "literal %#v\n", e.Value)
	case *planner.Call:
		d.write("call", e.Func, len(e.Args))
	case *planner.Param:
		d.write("clock")
	case *planner.Cast:
		d.write("cast")
	case *planner.Case:
		d.write("case", len(e.Whens))
	case *planner.InList:
		d.write("in", e.Negate, len(e.List))
		for _, item := range e.List {
			d.term(item)
		}
	}
	d.dataType(e.Type())
}

func onlyRenames(p *planner.Project) bool {
	for i, e := range p.Exprs {
		if c, ok := e.(*planner.Column); !ok || c.Index != i {
			return false
		}
	}
	return len(p.Exprs) == width(p.Input)
}
