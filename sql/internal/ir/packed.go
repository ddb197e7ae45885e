package ir

import (
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/types/datum"
	"skein/planner"
	"skein/sqlstate"
)

const (
	// maxPackedBytes bounds the packed lists of one statement. A small number takes several times the bytes of its text.
	maxPackedBytes = 256 << 20
	// maxComputed bounds the different expressions of a packed column that are not constants.
	maxComputed = 256
)

// ErrNotPackable says that the values of a list must remain expressions.
var ErrNotPackable = errors.New("the list has too many different values that are not constants")

// Packer builds the plan of very many rows. An expression for each value would take many times the memory of the value.
// The plan therefore has one row of arrays for each chunk of rows, and unnests them.
//
// A value that is not a constant, such as nextval('s'), is evaluated above the Unnest. A second array has its number
// among the column's such expressions.
type Packer struct {
	build   *Builder
	columns []packedColumn
	chunks  [][]planner.Expr // the row count, and then the constants and the numbers of each column
	rows    int
}

type packedColumn struct {
	field    arrow.Field
	computed []planner.Expr
	hasNull  bool      // in the arrays of constants
	scratch  [2][]byte // for the two arrays of a chunk
}

// NewPacker returns a Packer for rows whose values have exactly the types of the fields.
func (b *Builder) NewPacker(fields []arrow.Field) *Packer {
	p := &Packer{build: b, columns: make([]packedColumn, len(fields))}
	for i, f := range fields {
		p.columns[i].field = f
	}
	return p
}

// Add appends a chunk of rows, given as columns. The values must have no subqueries. It may return ErrNotPackable.
func (p *Packer) Add(columns ...[]planner.Expr) error {
	rows := len(columns[0])
	chunk := []planner.Expr{&planner.Literal{Value: int64(rows), DataType: catalog.BigInt}}
	for i, values := range columns {
		constants, numbers, err := p.columns[i].pack(values)
		if err != nil {
			return err
		}
		chunk = append(chunk, constants, numbers)
		p.build.packedBytes += packedSize(constants) + packedSize(numbers)
	}
	if p.build.packedBytes > maxPackedBytes {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the values in the lists of the statement take more than %d MiB", maxPackedBytes>>20).
			WithHint("Split the statement, or load the data with COPY or ingest.")
	}
	p.chunks, p.rows = append(p.chunks, chunk), p.rows+rows
	return nil
}

// Discard drops the rows, which then no longer count against the statement's limit. A nil Packer has none.
func (p *Packer) Discard() {
	if p == nil {
		return
	}
	for _, chunk := range p.chunks {
		for _, list := range chunk {
			p.build.packedBytes -= packedSize(list)
		}
	}
	p.chunks, p.rows = nil, 0
}

func packedSize(list planner.Expr) int {
	packed, _ := list.(*planner.Literal).Value.([]byte)
	return len(packed)
}

// pack returns the two arrays of a chunk. The second is NULL if all values are constants.
func (c *packedColumn) pack(values []planner.Expr) (constants, numbers *planner.Literal, err error) {
	packed, numbered, computes := c.scratch[0][:0], c.scratch[1][:0], false
	for _, e := range values {
		constant, number, err := c.split(e)
		if err == nil {
			packed, err = appendPacked(packed, constant)
		}
		if err == nil {
			numbered, err = appendPacked(numbered, number)
		}
		if err != nil {
			return nil, nil, err
		}
		computes = computes || number != nil
		c.hasNull = c.hasNull || constant == nil || constant.Value == nil
	}
	c.scratch = [2][]byte{packed, numbered}
	constants = &planner.Literal{Value: datum.PackedList(len(values), packed), DataType: arrow.ListOf(c.field.Type)}
	numbers = &planner.Literal{DataType: arrow.ListOf(catalog.Integer)}
	if computes {
		numbers.Value = datum.PackedList(len(values), numbered)
	}
	return constants, numbers, nil
}

// split returns either the value of an expression, or its number among the computed ones.
func (c *packedColumn) split(e planner.Expr) (constant, number *planner.Literal, err error) {
	if l, ok := e.(*planner.Literal); ok {
		return l, nil, nil
	}
	at := slices.IndexFunc(c.computed, func(known planner.Expr) bool { return planner.EqualExpr(known, e) })
	if at < 0 {
		if e, err = eval.Fold(e); err != nil { // The statement's own Folder leaves long values to the operators.
			return nil, nil, err
		}
		if l, ok := e.(*planner.Literal); ok {
			return l, nil, nil
		}
		at = slices.IndexFunc(c.computed, func(known planner.Expr) bool { return planner.EqualExpr(known, e) })
	}
	if at < 0 && len(c.computed) == maxComputed {
		return nil, nil, ErrNotPackable
	}
	if at < 0 {
		at, c.computed = len(c.computed), append(c.computed, e)
	}
	return nil, &planner.Literal{Value: int64(at), DataType: catalog.Integer}, nil
}

// appendPacked appends an element of a packed list. nil stands for NULL.
func appendPacked(dst []byte, l *planner.Literal) ([]byte, error) {
	if l == nil || l.Value == nil {
		return append(dst, 0), nil
	}
	if decimal, ok := l.Value.(decimal128.Num); ok { // Within a list, a short decimal has the full width too.
		return datum.Pack(dst, columnar.NewConst(l.DataType, columnar.Bytes([]decimal128.Num{decimal}), 1), 0), nil
	}
	v, err := eval.ConstVector(l, 1)
	if err != nil {
		return nil, err
	}
	return datum.Pack(dst, v, 0), nil
}

// Rows returns the plan of the rows, in their order. There must be at least one.
func (p *Packer) Rows() *planner.Project {
	used := []int{0} // the positions in a chunk
	out := &planner.Project{}
	hasNull := slices.ContainsFunc(p.columns, func(c packedColumn) bool { return c.hasNull })
	for i, c := range p.columns {
		field := c.field
		field.Nullable = hasNull
		value := planner.Expr(Column(len(used), field))
		used = append(used, 1+2*i)
		if len(c.computed) > 0 {
			value = c.chosen(Column(len(used), arrow.Field{Name: "computed", Type: catalog.Integer, Nullable: true}), value)
			used = append(used, 2+2*i)
		}
		out.Exprs, out.Names = append(out.Exprs, value), append(out.Names, field.Name)
	}
	arrays, fields := &planner.Values{}, make([]arrow.Field, len(used))
	for _, chunk := range p.chunks {
		row := make([]planner.Expr, len(used))
		for i, at := range used {
			row[i], fields[i] = chunk[at], arrow.Field{Name: "packed", Type: chunk[at].Type(), Nullable: true}
		}
		arrays.Rows = append(arrays.Rows, row)
	}
	arrays.Fields = arrow.NewSchema(fields, nil)
	out.Input = &planner.Unnest{Input: arrays, Lists: len(used), NotNull: !hasNull, Fanout: uint64(p.rows / len(p.chunks))}
	return out
}

// chosen returns the computed expression with a number, or else the constant.
func (c *packedColumn) chosen(number, constant planner.Expr) planner.Expr {
	choice := &planner.Case{Else: constant, DataType: c.field.Type}
	for i, e := range c.computed {
		args := []planner.Expr{number, &planner.Literal{Value: int64(i), DataType: catalog.Integer}}
		choice.Whens = append(choice.Whens, planner.When{Cond: &planner.Call{Func: "=", Args: args, DataType: catalog.Boolean, Null: true}, Then: e})
	}
	return choice
}

// Array returns the values of the only column as one array. It returns ErrNotPackable unless all are constants.
func (p *Packer) Array() (*planner.Literal, error) {
	if len(p.columns[0].computed) > 0 {
		return nil, ErrNotPackable
	}
	size := 0
	for _, chunk := range p.chunks {
		size += packedSize(chunk[1])
	}
	all := slices.Grow(datum.PackedList(p.rows, nil), size)
	for _, chunk := range p.chunks {
		list := chunk[1].(*planner.Literal).Value.([]byte)
		header := datum.PackedList(datum.Len(list), nil)
		all = append(all, list[len(header):]...)
	}
	return &planner.Literal{Value: all, DataType: arrow.ListOf(p.columns[0].field.Type)}, nil
}
