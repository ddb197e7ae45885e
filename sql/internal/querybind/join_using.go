package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/compat"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// conversion is applied wherever a statement reads a shared column of USING. A comparison with a constant thus folds to
// one of the stored column, which keys and indexes can serve.
type conversion struct {
	// value reads one column, whose position is ignored.
	value  planner.Expr
	traits typecheck.Traits
}

// converted returns the value of a column that has a conversion.
func (c ScopeColumn) converted() planner.Expr {
	return planner.MapColumns(c.conversion.value, func(read *planner.Column) planner.Expr {
		return &planner.Column{Index: c.Index, Name: c.Name, DataType: read.DataType, Null: c.Null}
	})
}

// Unconverted returns columns as the input has them, for a caller that passes them on and keeps their ScopeColumns.
func Unconverted(columns []ScopeColumn) []ScopeColumn {
	columns = slices.Clone(columns)
	for i := range columns {
		columns[i].conversion = nil
	}
	return columns
}

// operand returns the value of a column, for use in a conversion. It is nullable, because an outer join may follow.
func (c ScopeColumn) operand() planner.Expr {
	c.Null = true
	if c.conversion != nil {
		return c.converted()
	}
	return &planner.Column{Index: c.Index, Name: c.Name, DataType: c.Type, Null: true}
}

// shownTraits returns the traits of a column's value.
func (c ScopeColumn) shownTraits() typecheck.Traits {
	if c.conversion != nil {
		return c.conversion.traits
	}
	return c.traits
}

func commonTraits(l, r ScopeColumn) typecheck.Traits {
	return typecheck.Either(l.shownTraits(), l.operand().Type(), r.shownTraits(), r.operand().Type())
}

// sharedColumn is mergedColumn with PostgreSQL's type, which is the common type of both sides.
func (b *Joiner) sharedColumn(kind planner.JoinKind, out *Source, l, r ScopeColumn, location int32) (ScopeColumn, error) {
	side, err := b.mergedColumn(kind, out, l, r, location)
	if err != nil || kind == planner.FullJoin {
		return side, err
	}
	value, err := b.commonValue(kind, l.operand(), r.operand())
	if err != nil {
		return side, err
	}
	if value == nil || !b.types.WidensTypes(compat.CommonJoinTypes) {
		return b.withCommonModifiers(side, l, r), nil
	}
	// As in PostgreSQL, an inner join prefers a side that needs no conversion. Its scale may differ from the other's.
	if dt := r.operand().Type(); kind == planner.InnerJoin && isExactNumber(dt) && arrow.TypeEqual(dt, value.Type()) {
		r.Name = l.Name
		return b.withCommonModifiers(r, l, r), nil
	}
	side.conversion = &conversion{value, commonTraits(l, r)}
	return side, nil
}

// commonValue converts the side that a join returns to the common type. It returns nil if the side keeps its type, as it
// does if the two can only be compared, like a text and an enum.
func (b *Joiner) commonValue(kind planner.JoinKind, l, r planner.Expr) (planner.Expr, error) {
	sides, returned := []planner.Expr{l, r}, 0
	if kind == planner.RightJoin {
		returned = 1
	}
	if leaf, _ := coltype.Leaf(l.Type()); sqltype.IsText(leaf) && kind == planner.RightJoin {
		return b.withCharacterType(r, l.Type())
	}
	_, haveCommonType := sqltype.Common(l.Type(), r.Type())
	if !haveCommonType || arrow.TypeEqual(l.Type(), r.Type()) || pgtypes.IsAlias(l.Type()) || pgtypes.IsAlias(r.Type()) {
		return nil, nil
	}
	values, common, err := b.types.Unify("USING", sides)
	if own := sides[returned].Type(); err != nil || arrow.TypeEqual(own, common) || mayOverflow(own, common) {
		return nil, err
	}
	return values[returned], nil
}

// withCharacterType is commonValue for the text of a right join. Among character types, PostgreSQL chooses the left one.
func (b *Joiner) withCharacterType(text planner.Expr, left arrow.DataType) (planner.Expr, error) {
	switch own := text.Type(); {
	case !arrow.TypeEqual(left, own), sqltype.SameAlias(left, own), pgtypes.IsCharacter(left) && pgtypes.IsCharacter(own):
		return nil, nil
	case pgtypes.IsCharacter(left):
		return b.types.Aliases.MatchedWith(text, left)
	}
	return b.types.Aliases.Retype(text, left), nil
}

// withCommonModifiers removes from one side the domain and the numeric precision that the other side lacks.
func (b *Joiner) withCommonModifiers(side, l, r ScopeColumn) ScopeColumn {
	if side.conversion != nil { // It has neither.
		return side
	}
	common, x, y := side.traits, l.shownTraits(), r.shownTraits()
	if x.Domain == nil || y.Domain == nil || x.Domain.ID != y.Domain.ID {
		common.Domain = nil
	}
	if leaf, _ := coltype.Leaf(side.Type); sqltype.IsDecimalOrNumeric(leaf) {
		common.Plain = commonTraits(l, r).Plain
	}
	if common != side.traits && b.types.WidensTypes(compat.CommonJoinTypes) {
		side.traits = common
	}
	return side
}

// mayOverflow reports whether a common type lacks the range of a side. The rows of that side must not fail for it.
func mayOverflow(side, common arrow.DataType) bool {
	side, _ = coltype.Leaf(side)
	common, _ = coltype.Leaf(common)
	if stamp, ok := common.(*arrow.TimestampType); ok {
		return stamp.Unit == arrow.Nanosecond && coltype.Infinity(side) != 0
	}
	return sqltype.IsDecimal(common) && !sqltype.Holds(common, side)
}

func isExactNumber(dt arrow.DataType) bool {
	return sqltype.IsInteger(dt) || sqltype.IsDecimalOrNumeric(dt)
}

// joinKey returns what a join compares in place of c. Between exact numbers a conversion changes no match, but it would
// hide that the rows are partitioned by the column.
func joinKey(c, other ScopeColumn) ScopeColumn {
	if isExactNumber(c.operand().Type()) && isExactNumber(other.operand().Type()) {
		c.conversion = nil
	}
	return c
}
