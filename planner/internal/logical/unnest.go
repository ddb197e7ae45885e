package logical

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// Unnest turns each input row into one row per element of its lists, which are the last
// Lists columns. The output is the other input columns, one element of each list, and
// the position of these elements, from 1. Shorter lists are padded with NULLs, and a NULL
// list is empty. A bigint n in place of a list stands for the numbers 0 to n-1.
type Unnest struct {
	Input Node
	Lists int
	// Outer keeps a row whose lists are all empty, with NULL elements and position.
	Outer bool
	// NotNull says that no output element is NULL.
	NotNull bool
	// Fanout is the estimated number of output rows per input row.
	Fanout uint64
}

// Schema is the input's with elements in place of the lists, then the position.
func (n *Unnest) Schema() *arrow.Schema { return arrow.NewSchema(n.fields(), nil) }

// Inputs is the one input.
func (n *Unnest) Inputs() []Node { return []Node{n.Input} }

// Passed returns the number of leading columns that pass through unchanged.
func (n *Unnest) Passed() int { return OutputWidth(n.Input) - n.Lists }

// Over returns a copy of n with another input.
func (n *Unnest) Over(input Node) *Unnest {
	out := *n
	out.Input = input
	return &out
}

// Fields returns the output columns for the given input columns.
func (n *Unnest) Fields(in []arrow.Field) []arrow.Field {
	fields := slices.Clone(in)
	for i := len(in) - n.Lists; i < len(in); i++ {
		if list, ok := in[i].Type.(*arrow.ListType); ok {
			fields[i].Type = list.Elem()
		}
		fields[i].Nullable = !n.NotNull
	}
	return append(fields, arrow.Field{Name: "ordinality", Type: catalog.BigInt, Nullable: n.Outer})
}

func (n *Unnest) fields() []arrow.Field { return n.Fields(OutputFields(n.Input)) }

func (n *Unnest) passed() []int { return passing(n.Passed(), n.Lists+1) }

func (n *Unnest) exprs() []Expr { return nil }

func (n *Unnest) with(inputs []Node, _ []Expr) Node { return n.Over(inputs[0]) }

func (n *Unnest) same(other Node) bool {
	o, ok := other.(*Unnest)
	return ok && n.Lists == o.Lists && n.Outer == o.Outer && n.NotNull == o.NotNull
}

func (n *Unnest) validate(v validator) ([]arrow.Field, error) {
	in, err := v.input(n.Input, "unnest")
	if err != nil {
		return nil, err
	}
	if n.Lists < 1 || n.Lists > len(in) {
		return nil, Invalidf("unnest expands %d of %d columns", n.Lists, len(in))
	}
	return n.Fields(in), nil
}
