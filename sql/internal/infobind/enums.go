package infobind

import (
	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
)

func (b *Binder) enumNames() []catalog.EnumName {
	if enums := b.env.Info.Enums; enums != nil {
		return enums.EnumNames()
	}
	return nil
}

// typeIsVisible binds pg_type_is_visible.
func (b *Binder) typeIsVisible(args []planner.Expr, location int32) (_ planner.Expr, err error) {
	in := &planner.InList{Negate: true}
	for _, n := range b.enumNames() {
		if !n.Visible {
			in.List = append(in.List, &planner.Literal{Value: n.OID, DataType: catalog.BigInt})
		}
	}
	if len(in.List) == 0 {
		return constantly(true)(b, args, location)
	}
	in.Arg, err = b.types.Convert(args[0], catalog.BigInt)
	return b.At(in, location), err
}

// enumTypeOf is pg_typeof for an enum or an array of one, whose name depends on the search path.
// It returns nil for other types.
func (b *Binder) enumTypeOf(e planner.Expr, location int32) planner.Expr {
	leaf, dims := coltype.Leaf(e.Type())
	if enum, ok := leaf.(*coltype.EnumType); ok {
		for _, n := range b.enumNames() {
			if uint64(n.Type.ID) == enum.Object && n.Array == (dims > 0) {
				return b.At(&planner.Literal{Value: n.String(), DataType: catalog.Text}, location)
			}
		}
	}
	return nil
}

// domainTypeOf is pg_typeof for a column of a domain, or a cast to one. It returns nil for other expressions.
func domainTypeOf(b *Binder, e planner.Expr, location int32) planner.Expr {
	if o := b.types.Traits.Of(e).Domain; o != nil {
		for _, n := range b.enumNames() {
			if n.Type.ID == o.ID {
				return b.At(&planner.Literal{Value: n.String(), DataType: catalog.Text}, location)
			}
		}
	}
	return nil
}
