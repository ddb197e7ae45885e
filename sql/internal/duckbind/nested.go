package duckbind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/listfn"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

func isStruct(e planner.Expr) bool { return e.Type().ID() == arrow.STRUCT }

func onlyStructs(args []planner.Expr) bool {
	return !slices.ContainsFunc(args, func(e planner.Expr) bool { return !isStruct(e) })
}

func isEnum(e planner.Expr) bool {
	_, ok := e.Type().(*coltype.EnumType)
	return ok
}

func (b *Binder) negativeProduct(args []planner.Expr) planner.Expr {
	return b.call("-", b.call("list_inner_product", args...))
}

func (b *Binder) crossProduct(args []planner.Expr) planner.Expr {
	const size = 3
	shared, vector := b.types.Let(), arrow.ListOf(catalog.Double)
	x, y := shared.Share(b.cast(args[0], vector), 3*size), shared.Share(b.cast(args[1], vector), 3*size)
	term := func(i, j int) planner.Expr {
		return b.call("*", b.call("list_extract", x, integer(i%size+1)), b.call("list_extract", y, integer(j%size+1)))
	}
	elements := make([]planner.Expr, size)
	for i := range elements {
		elements[i] = b.call("-", term(i+1, i+2), term(i+2, i+1))
	}
	product := b.list(elements)
	for _, v := range []planner.Expr{x, y} {
		isOtherSize := b.compare("<>", b.call("list_count", v), integer(size))
		isOtherSize = b.call("or", isOtherSize, b.compare("<>", b.call("len", v), integer(size)))
		product = b.failIf(isOtherSize, "array_cross_product takes vectors of three numbers", typecheck.NullWith(product, v))
	}
	return shared.Around(product)
}

func (b *Binder) histogram(args []planner.Expr) planner.Expr {
	return b.types.Shapes.Set(b.internal(listfn.Histogram, args[0]), arrowtype.MapOf(arrowtype.Shape{}, arrowtype.Shape{}))
}

// MostFrequent returns the k most frequent elements of a list.
func (b *Binder) MostFrequent(list, k planner.Expr) (planner.Expr, error) {
	return b.lower(func() planner.Expr {
		return b.call("list_slice", b.internal(listfn.ByFrequency, list), integer(1), b.call("greatest", b.cast(k, catalog.BigInt), integer(0)))
	})
}

// repeatList picks the elements at the positions 1 to n, again and again.
func (b *Binder) repeatList(args []planner.Expr) planner.Expr {
	shared := b.types.Let()
	list := shared.Share(args[0], 3)
	length := b.cast(b.call("len", list), catalog.BigInt)
	count := b.call("*", length, b.cast(args[1], catalog.BigInt))
	offset, size := &planner.Call{Func: planner.ElementFunc, DataType: catalog.BigInt}, &planner.Call{Func: planner.OperandFunc, DataType: catalog.BigInt}
	position := b.add(b.call("%", offset, size), integer(1))
	positions := &planner.Call{Func: planner.MapFunc, Args: []planner.Expr{b.call("range", count), length, position}, DataType: arrow.ListOf(catalog.BigInt), Null: true}
	return shared.Around(b.call("list_select", list, positions))
}

func (b *Binder) structKeys(args []planner.Expr) planner.Expr {
	var names []planner.Expr
	for _, f := range args[0].Type().(*arrow.StructType).Fields() {
		names = append(names, b.typed(quoted(f.Name)))
	}
	return typecheck.NullWith(b.list(names), args[0])
}

func (b *Binder) concatenateStructs(args []planner.Expr) planner.Expr {
	var names []string
	var values []planner.Expr
	shared := b.types.Let()
	for _, row := range args {
		fields := row.Type().(*arrow.StructType).Fields()
		row = shared.Share(row, len(fields))
		for i, f := range fields {
			if b.err == nil && slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, f.Name) }) {
				b.err = b.report.ErrorAt(sqlstate.DuplicateColumn, b.location, "several structs have a field named %q", f.Name)
			}
			names, values = append(names, f.Name), append(values, typecheck.Field(row, i))
		}
	}
	return shared.Around(b.step(func() (planner.Expr, error) { return b.types.Struct(values, names, b.location) }))
}

// enumCode numbers the labels of an enum from 0.
func (b *Binder) enumCode(args []planner.Expr) planner.Expr {
	labels := []planner.Expr{}
	for _, v := range args[0].Type().(*coltype.EnumType).Values {
		labels = append(labels, b.typed(quoted(v.Label)))
	}
	return b.call("-", b.call("list_position", b.list(labels), b.cast(args[0], catalog.Text)), integer(1))
}
