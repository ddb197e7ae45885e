package logical

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// CommonID identifies a common table (a CTE or a shared subplan), or the working table of a recursive CTE, within one
// tree.
type CommonID int

// With is the rows of Main, in which CommonScans may refer to the Commons. A
// Common may refer to those before it. With is only at the root of a tree.
type With struct {
	Commons []*Common
	Main    Node
}

// Common is a subtree that is computed once, however often it is read.
type Common struct {
	ID    CommonID
	Name  string // for display, "" if the query has no name for it
	Input Node
	// Keep is set by AS MATERIALIZED: the table is never inlined.
	Keep bool
}

// CommonScan reads a Common. Fields are all columns of the Common; the output is
// Columns, ordinals of these.
type CommonScan struct {
	ID      CommonID
	Name    string
	Fields  *arrow.Schema
	Columns []int
}

// Recursive is a recursive CTE. It yields the rows of Seed, and then runs Step until an iteration yields no rows. Step
// reads the previous iteration's rows through WorkingScans with the same ID. Distinct drops rows that were already
// produced. The columns of Seed and Step have the types of Fields.
type Recursive struct {
	ID       CommonID
	Name     string // for display
	Seed     Node
	Step     Node
	Distinct bool
	Fields   *arrow.Schema
}

// WorkingScan reads the rows of a recursion's last round, within its Step.
type WorkingScan struct {
	ID     CommonID
	Name   string
	Fields *arrow.Schema
}

// Schema is Main's.
func (n *With) Schema() *arrow.Schema { return n.Main.Schema() }

// Inputs are the common tables, then Main.
func (n *With) Inputs() []Node {
	inputs := make([]Node, 0, len(n.Commons)+1)
	for _, c := range n.Commons {
		inputs = append(inputs, c.Input)
	}
	return append(inputs, n.Main)
}

// Schema is the Columns of Fields.
func (n *CommonScan) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs is empty.
func (n *CommonScan) Inputs() []Node { return nil }

// Schema is Fields.
func (n *Recursive) Schema() *arrow.Schema { return n.Fields }

// Inputs are the seed and the step.
func (n *Recursive) Inputs() []Node { return []Node{n.Seed, n.Step} }

// Schema is Fields.
func (n *WorkingScan) Schema() *arrow.Schema { return n.Fields }

// Inputs is empty.
func (n *WorkingScan) Inputs() []Node { return nil }

// Scan is a CommonScan of all columns.
func (c *Common) Scan() *CommonScan {
	scan := &CommonScan{ID: c.ID, Name: c.Name, Fields: c.Input.Schema()}
	for i := range scan.Fields.NumFields() {
		scan.Columns = append(scan.Columns, i)
	}
	return scan
}

// fields are the columns that the scan outputs.
func (n *CommonScan) fields() []arrow.Field {
	all := n.Fields.Fields()
	fields := make([]arrow.Field, len(n.Columns))
	for i, c := range n.Columns {
		fields[i] = all[c]
	}
	return fields
}

// CountCTERefs adds to counts the number of scans of each shared subplan in n.
func CountCTERefs(n Node, counts map[CommonID]int) {
	if scan, ok := n.(*CommonScan); ok {
		counts[scan.ID]++
	}
	for _, in := range n.Inputs() {
		CountCTERefs(in, counts)
	}
}

// ReadsWorkingTable reports whether a subtree scans the working table of recursion id.
func ReadsWorkingTable(n Node, id CommonID) bool {
	if w, ok := n.(*WorkingScan); ok && w.ID == id {
		return true
	}
	return slices.ContainsFunc(n.Inputs(), func(in Node) bool { return ReadsWorkingTable(in, id) })
}

// MapNodes rebuilds a tree bottom up. replace receives each node after its inputs were
// replaced.
func MapNodes(n Node, replace func(Node) Node) Node {
	inputs := n.Inputs()
	if len(inputs) > 0 {
		built := make([]Node, len(inputs))
		same := true
		for i, in := range inputs {
			built[i] = MapNodes(in, replace)
			same = same && built[i] == in
		}
		if !same {
			n = WithInputs(n, built)
		}
	}
	return replace(n)
}

func (n *With) fields() []arrow.Field { return OutputFields(n.Main) }

func (n *With) passed() []int {
	out := passing(OutputWidth(n.Main), 0)
	for _, c := range n.Commons {
		width := OutputWidth(c.Input)
		for i := range out {
			out[i] += width
		}
	}
	return out
}

func (n *With) exprs() []Expr { return nil }

func (n *With) with(inputs []Node, _ []Expr) Node {
	out := &With{Main: inputs[len(inputs)-1]}
	for i, c := range n.Commons {
		copied := *c
		copied.Input = inputs[i]
		out.Commons = append(out.Commons, &copied)
	}
	return out
}

func (n *With) same(Node) bool { return false }

func (n *CommonScan) passed() []int { return passing(0, len(n.Columns)) }

func (n *CommonScan) exprs() []Expr { return nil }

func (n *CommonScan) with(_ []Node, _ []Expr) Node { return n }

func (n *CommonScan) same(other Node) bool {
	o, ok := other.(*CommonScan)
	return ok && n.ID == o.ID && slices.Equal(n.Columns, o.Columns)
}

func (n *Recursive) fields() []arrow.Field { return n.Fields.Fields() }

func (n *Recursive) passed() []int { return passing(0, n.Fields.NumFields()) }

func (n *Recursive) exprs() []Expr { return nil }

func (n *Recursive) with(inputs []Node, _ []Expr) Node {
	out := *n
	out.Seed, out.Step = inputs[0], inputs[1]
	return &out
}

func (n *Recursive) same(Node) bool { return false }

func (n *WorkingScan) fields() []arrow.Field { return n.Fields.Fields() }

func (n *WorkingScan) passed() []int { return passing(0, n.Fields.NumFields()) }

func (n *WorkingScan) exprs() []Expr { return nil }

func (n *WorkingScan) with(_ []Node, _ []Expr) Node { return n }

func (n *WorkingScan) same(Node) bool { return false }
