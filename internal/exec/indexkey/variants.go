package indexkey

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/bind"
)

// An index keeps the rules with which it was defined, but a query that repeats its text has those of its own session. The two
// may compute other values, as for a quotient of numerics, so the query cannot use the hashes of the index's key. Such a
// binding of the text is a variant of the key, and gets hashes of its own. A lookup thus always probes the values of
// exactly its expression. Uniqueness concerns only the key itself.
//
// Each variant takes space. A session therefore gets one only if it could use the index in release 0.5.

// sessionKind describes the sessions that bind a text alike.
type sessionKind struct {
	name string
	// former are their behaviors in release 0.5, and gained are those that they have got since.
	former, gained semantics.Set
}

var sessionKinds = []sessionKind{
	{"postgresql", semantics.NumericRules, semantics.OwnScales},
	{"skein", semantics.Skein, semantics.Skein},
	{"duckdb", semantics.DuckDBDialect, semantics.DuckDBExpressions},
}

// WithVariants returns the key, and then its variants.
func (k *Key) WithVariants() []*Key {
	if k.variants == nil {
		return []*Key{k}
	}
	return append([]*Key{k}, k.variants()...)
}

// variantsOf returns the variants of a computed key. A session that cannot bind the text needs none.
func variantsOf(k *Key) (variants []*Key) {
	bindAs := func(x catalog.Index) (bind.BoundIndex, error) {
		return bind.BindIndex(context.Background(), k.Table, x)
	}
	fixed, err := bindAs(withBehaviors(k.Index, semantics.Skein.WithNumerics(k.Index.NumericRules)))
	if err != nil {
		return nil
	}
	for _, kind := range sessionKinds {
		if former, err := bindAs(withBehaviors(k.Index, kind.former)); err != nil || !sameBinding(former, fixed) {
			continue
		}
		x := withBehaviors(k.Index, kind.former|kind.gained.WithVersion(compat.Version))
		x.Digest += " " + kind.name
		declared, err := bindAs(x)
		isKnown := func(known *Key) bool { return sameBinding(known.Declared, declared) }
		if err == nil && !isKnown(k) && !slices.ContainsFunc(variants, isKnown) {
			variants = append(variants, computedKey(k.Table, x, declared))
		}
	}
	return variants
}

// withBehaviors returns an index with the numeric rules and the scales of s, and with its other behaviors in addition.
func withBehaviors(x catalog.Index, s semantics.Set) catalog.Index {
	x, _ = x.Rewritten(func(text string) (string, error) { // Rewritten fails only if the callback does.
		return semantics.Mark(text, semantics.Marked(text)&^semantics.OwnScales|s), nil
	})
	x.NumericRules = s.Numerics()
	return x
}

// sameBinding compares two bindings of one index.
func sameBinding(a, b bind.BoundIndex) bool {
	return slices.EqualFunc(a.Parts, b.Parts, planner.EqualExpr) && (a.Where == nil || planner.EqualExpr(a.Where, b.Where))
}
