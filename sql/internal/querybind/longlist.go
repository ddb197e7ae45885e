package querybind

import (
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/typecheck"
)

// A long statement may have lists with millions of elements, which its tree lacks. They are bound piece by piece, and
// their values are packed. If ir.ErrNotPackable prevents that, the list is expanded and bound like a short one.

// minPackedBytes is the length of text from which a list is packed.
const minPackedBytes = 256 << 10

// IsLongList reports whether a list of the tree should be packed.
func (b *ExprBinder) IsLongList(list []*pgquery.Node) bool {
	return b.Statement().OmittedBytes(list) >= minPackedBytes
}

// EachPiece calls bind with the pieces of a long list. The binder forgets the expressions of each piece afterwards, and
// they do not count against maxBoundExprs. Of the earlier expressions, bind may use only those in known.
func (b *ExprBinder) EachPiece(list []*pgquery.Node, bind func(piece []*pgquery.Node) error, known ...planner.Expr) error {
	bound, pending := b.bound, len(b.pending)
	for piece, err := range b.Statement().Pieces(b.Ctx, list) {
		if err == nil {
			err = b.types.Apart(func() error { return bind(piece) }, known...)
		}
		b.bound, b.pending = bound, b.pending[:pending]
		if err != nil {
			return err
		}
	}
	return nil
}

// Pack adds a chunk of rows, given as columns, to a Packer.
func Pack(p *ir.Packer, columns [][]planner.Expr) error {
	for _, values := range columns {
		if slices.ContainsFunc(values, needsRowContext) {
			return ir.ErrNotPackable
		}
	}
	return p.Add(columns...)
}

// needsRowContext reports whether a value depends on the query around its list.
func needsRowContext(e planner.Expr) bool {
	_, constant := e.(*planner.Literal)
	return !constant && (decorrelate.HasSubquery(e) || decorrelate.HasOuter(e) || ir.HasColumn(e))
}

// maxTypingPasses bounds how often a long list is bound until the types of its columns no longer change.
const maxTypingPasses = 4

// commonTyping packs a long list whose columns take the common types of their values, as in VALUES and ARRAY.
//
// Each piece is unified together with samples of the earlier values. If a later piece changes a type, the list is
// bound again.
type commonTyping struct {
	b       *ExprBinder
	what    string // names the construct in errors
	columns []typedColumn
	// values returns the values of an element, one for each column.
	values func(element *pgquery.Node) ([]*pgquery.Node, error)
	bind   func(value *pgquery.Node) (planner.Expr, error)
}

// typedColumn has what is known of a column so far.
type typedColumn struct {
	field  arrow.Field
	traits typecheck.Traits
	// samples has a value of each type, and types has those types.
	samples []*pgquery.Node
	types   []arrow.DataType
	// widest has a value of the field's type, unless all values are untyped. A type can depend on the size of a value.
	widest []planner.Expr
}

func (t *commonTyping) pack(list []*pgquery.Node) (*ir.Packer, error) {
	for range maxTypingPasses {
		var packer *ir.Packer
		stable := true
		err := t.b.EachPiece(list, func(piece []*pgquery.Node) error {
			columns, changed, err := t.piece(piece)
			if err != nil {
				return err
			}
			if packer == nil {
				packer = t.b.build.NewPacker(t.fields())
			} else if changed {
				stable = false
			}
			if !stable {
				return nil
			}
			return Pack(packer, columns)
		})
		if err == nil && stable {
			return packer, nil
		}
		packer.Discard()
		if err != nil {
			return nil, err
		}
	}
	return nil, ir.ErrNotPackable
}

func (t *commonTyping) fields() (fields []arrow.Field) {
	for _, c := range t.columns {
		fields = append(fields, c.field)
	}
	return fields
}

// piece returns the converted values of a piece by column, and whether they have changed a type.
func (t *commonTyping) piece(elements []*pgquery.Node) (columns [][]planner.Expr, changed bool, err error) {
	nodes := make([][]*pgquery.Node, len(t.columns))
	for i, c := range t.columns {
		nodes[i] = slices.Grow(slices.Clone(c.samples), len(elements))
	}
	for _, element := range elements {
		values, err := t.values(element)
		if err != nil {
			return nil, false, err
		}
		for i, value := range values {
			nodes[i] = append(nodes[i], value)
		}
	}
	for i := range t.columns {
		c := &t.columns[i]
		before := c.field.Type
		values, err := t.unify(c, nodes[i])
		if err != nil {
			return nil, false, err
		}
		columns = append(columns, values[len(nodes[i])-len(elements):len(nodes[i])])
		changed = changed || !arrow.TypeEqual(before, c.field.Type)
	}
	return columns, changed, nil
}

// unify binds values of a column, and converts them to its type, which they may widen.
func (t *commonTyping) unify(c *typedColumn, nodes []*pgquery.Node) ([]planner.Expr, error) {
	values := make([]planner.Expr, len(nodes), len(nodes)+1)
	for i, n := range nodes {
		e, err := t.bind(n)
		if err != nil {
			return nil, err
		}
		values[i] = e
		isNull := typecheck.IsUntyped(e) && e.Nullable()
		if !isNull && !slices.ContainsFunc(c.types, func(dt arrow.DataType) bool { return sameType(dt, e.Type()) }) {
			c.samples, c.types = append(c.samples, n), append(c.types, e.Type())
		}
	}
	c.traits = t.b.types.Traits.OneOf(values...)
	converted, dt, err := t.b.types.Unify(t.what, append(values, c.widest...))
	if err != nil {
		return nil, err
	}
	c.field.Type = dt
	if !allUntyped(values) {
		c.widest = []planner.Expr{converted[0]}
	}
	return converted, nil
}

// sameType is arrow.TypeEqual, which is slow for the types of decimal constants.
func sameType(a, b arrow.DataType) bool {
	if x, ok := a.(*arrow.Decimal128Type); ok {
		y, ok := b.(*arrow.Decimal128Type)
		return ok && *x == *y
	}
	return a == b || arrow.TypeEqual(a, b)
}

// packedValues binds the rows of a long VALUES list.
func (b *Binder) packedValues(rows []*pgquery.Node, c *ExprContext) (planner.Node, []typecheck.Traits, error) {
	width := len(rows[0].GetList().GetItems())
	t := &commonTyping{
		b: b.Scalar, what: "VALUES", columns: make([]typedColumn, width),
		bind: func(value *pgquery.Node) (planner.Expr, error) { return b.Scalar.Expr(value, c) },
		values: func(row *pgquery.Node) ([]*pgquery.Node, error) {
			items := row.GetList().GetItems()
			if len(items) != width {
				return nil, b.UnevenRows(items)
			}
			return items, nil
		},
	}
	for i := range t.columns {
		t.columns[i].field.Name = b.valuesColumnName(i)
	}
	packer, err := t.pack(rows)
	if err != nil {
		return nil, nil, err
	}
	traits := make([]typecheck.Traits, width)
	for i, column := range t.columns {
		traits[i] = column.traits
	}
	return packer.Rows(), traits, nil
}

// PackedArray implements opbind.Operands.
func (o operands) PackedArray(elements []*pgquery.Node, bind func(*pgquery.Node) (planner.Expr, error)) (planner.Expr, error) {
	if !o.b.IsLongList(elements) {
		return nil, nil
	}
	first, err := bind(elements[0]) // The traits of the array derive from the operands that remain.
	if err != nil || first.Type().ID() == arrow.LIST {
		return nil, err
	}
	t := &commonTyping{
		b: o.b, what: "ARRAY", columns: make([]typedColumn, 1), bind: bind,
		values: func(element *pgquery.Node) ([]*pgquery.Node, error) { return []*pgquery.Node{element}, nil },
	}
	var array *planner.Literal
	packer, err := t.pack(elements)
	if err == nil && t.columns[0].field.Type.ID() == arrow.LIST { // The lengths of subarrays must be checked.
		err = ir.ErrNotPackable
	}
	if err == nil {
		array, err = packer.Array()
	}
	if errors.Is(err, ir.ErrNotPackable) {
		packer.Discard()
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return array, nil
}

// withAllArguments returns a call with the arguments that its tree lacks. DuckDB's [...] is such a call.
func (b *ExprBinder) withAllArguments(call *pgquery.FuncCall) (_ *pgquery.FuncCall, err error) {
	if b.Statement().OmittedBytes(call.Args) == 0 {
		return call, nil
	}
	whole := proto.CloneOf(call)
	whole.Args, err = b.Statement().Expand(b.Ctx, call.Args)
	return whole, err
}

// Expand implements opbind.Operands.
func (o operands) Expand(list []*pgquery.Node) ([]*pgquery.Node, error) {
	return o.b.Statement().Expand(o.b.Ctx, list)
}
