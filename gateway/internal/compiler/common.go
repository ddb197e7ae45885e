package compiler

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
)

// Common returns a variant of a statement that gives the same results as a does for its parameter sets, and as b does for one
// more set. It returns nil if it finds none.
//
// Drivers declare the narrowest type of each integer, and none for NULL, so the executions of one text have many variants.
func (c *Compiler) Common(ctx context.Context, a *Statement, sets [][]*planner.Literal, b *Statement, set []*planner.Literal) *Statement {
	if a.Text != b.Text || a.version != b.version || a.Scope.Key != b.Scope.Key || len(a.Params()) != len(b.Params()) {
		return nil
	}
	var fromB []int
	for i := range a.Params() {
		switch typeForBoth(i, a, sets, b, set) {
		case nil:
			return nil
		case b:
			fromB = append(fromB, i)
		}
	}
	common := a
	if len(fromB) > 0 {
		common = c.withTypesOf(ctx, a, b, fromB)
	}
	if common == nil || !common.Schema().Equal(a.Schema()) || !common.Schema().Equal(b.Schema()) {
		return nil
	}
	return common
}

// typeForBoth returns the statement whose type of the parameter with index i serves all sets, or nil. It prefers a.
func typeForBoth(i int, a *Statement, sets [][]*planner.Literal, b *Statement, set []*planner.Literal) *Statement {
	ofA, ofB := a.Params()[i], b.Params()[i]
	typeMatters := (a.Bound.ParamUse(i)|b.Bound.ParamUse(i))&(bind.ParamComputed|bind.ParamOverloaded) != 0
	converted := (a.Bound.ParamUse(i)|b.Bound.ParamUse(i))&bind.ParamConverted != 0 // A cast to BYTEA depends on the width.
	integers := arrow.IsInteger(ofA.ID()) && arrow.IsInteger(ofB.ID()) && !converted
	hasValue := func(set []*planner.Literal) bool { return set[i].Value != nil }
	switch {
	case arrow.TypeEqual(ofA, ofB):
		return a
	case typeMatters:
		return nil
	case !hasValue(set), integers && columnar.Width(ofA) > columnar.Width(ofB):
		return a
	case integers && columnar.Width(ofA) < columnar.Width(ofB), !slices.ContainsFunc(sets, hasValue):
		return b
	}
	return nil
}

// withTypesOf returns the variant of a in which the parameters at some indexes have the types of b, or nil.
func (c *Compiler) withTypesOf(ctx context.Context, a, b *Statement, indexes []int) *Statement {
	declared, wanted := make([]arrow.DataType, len(a.Params())), slices.Clone(a.Params())
	copy(declared, a.declared)
	for _, i := range indexes {
		declared[i], wanted[i] = nil, b.Params()[i]
		if b.isDeclared(i) {
			declared[i] = b.declared[i]
		}
	}
	st, err := c.variant(a.Scope, a.Text, declaredKey(declared), func(version uint64) (*Statement, error) {
		return c.bind(ctx, txn.Env{}, a.Scope, a.Text, version, declared)
	})
	sameType := func(x, y arrow.DataType) bool { return arrow.TypeEqual(x, y) }
	if err != nil || !slices.EqualFunc(st.Params(), wanted, sameType) {
		return nil
	}
	return st
}
