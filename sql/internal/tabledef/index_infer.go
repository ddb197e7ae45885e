package tabledef

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// InferKey resolves ON CONFLICT (...) WHERE ... It returns the column ordinals of a plain unique key if one matches.
// Otherwise it returns the matching computed unique indexes, except those whose rows another of them covers. alias is
// the table's name in the clause.
func (b *Binder) InferKey(t *catalog.Table, alias string, infer *pgquery.InferClause) (plain [][]int, computed []catalog.Index, err error) {
	// The target is bound by the same rules as the text of an index. An index that a release before 0.5 has stored
	// contains // as it was written.
	quotients := &b.types.Quotients
	quotients.ByTypes = true
	defer func() { quotients.ByTypes = false }()
	defer func(varies bool) { b.types.Dates.Varies = varies }(b.types.Dates.Varies)
	b.types.Dates.Varies = false
	defer func(open func(compat.Gate) bool) { b.Open = open }(b.Open)
	b.Open = nil // The text of an index is bound with all gates open, and the target never runs.
	if plain, computed, err = b.inferKey(t, alias, infer); err == nil || len(quotients.Corrected) == 0 {
		return plain, computed, err
	}
	explicit := &pgquery.Node{Node: &pgquery.Node_InferClause{InferClause: proto.CloneOf(infer)}}
	b.scalar.RewriteQuotients(explicit)
	return b.inferKey(t, alias, explicit.GetInferClause())
}

func (b *Binder) inferKey(t *catalog.Table, alias string, infer *pgquery.InferClause) (plain [][]int, computed []catalog.Index, err error) {
	c := &creation{Binder: b, table: new(*t)}
	c.table.Name = alias
	target, err := c.conflictTarget(infer)
	if err != nil {
		return nil, nil, err
	}
	fitsColumns := func(key []int) bool {
		var parts []planner.Expr
		for _, at := range key {
			parts = append(parts, &planner.Column{Index: at})
		}
		return sameParts(parts, target.Parts)
	}
	if name := deferrableKeyOn(t, fitsColumns); name != "" {
		return nil, nil, DeferrableArbiter(name)
	}
	for _, key := range t.UniqueKeys() {
		if fitsColumns(key) {
			return [][]int{key}, nil, nil
		}
	}
	candidates := t.ComputedUniqueIndexes()
	if len(candidates) > 0 {
		switch known, err := b.fillArguments(&target); {
		case err != nil:
			return nil, nil, err
		case !known: // The statement is only being prepared. Each execution binds it again.
			return nil, candidates[:1], nil
		}
	}
	// The clause repeats the text of an index, which another client or release may have made. So bind that text as the
	// session binds the clause. An index that shares the session's arithmetic comes first, because its keys are the clause's values.
	for _, arithmetic := range []semantics.Set{semantics.Skein, semantics.NumericRules, semantics.NumericRules | semantics.FloatDivision} {
		if computed, err = b.matchingIndexes(t, candidates, target, arithmetic); computed != nil || err != nil {
			return nil, computed, err
		}
	}
	return nil, nil, b.ErrorAt(sqlstate.InvalidColumnReference, infer.Location, "there is no unique constraint on the columns of ON CONFLICT").
		WithHint("Name all columns of the primary key, of a UNIQUE constraint or of a unique index. Repeat the WHERE of a partial index.")
}

// matchingIndexes returns the candidates that have a target's key, except those whose rows another of them covers.
func (b *Binder) matchingIndexes(t *catalog.Table, candidates []catalog.Index, target BoundIndex, arithmetic semantics.Set) (matches []catalog.Index, _ error) {
	bound := map[string]BoundIndex{}
	for _, x := range candidates {
		own, err := BindIndex(b.scalar.Ctx, t, b.asWrittenHere(x, arithmetic))
		if err != nil { // The index needs a function or a cast that the session lacks.
			own, err = BindIndex(b.scalar.Ctx, t, x)
		}
		if err != nil {
			return nil, err
		}
		bound[x.Name] = own
		wider := func(other catalog.Index) bool { return bound[other.Name].Covers(own.Where) }
		narrower := func(other catalog.Index) bool { return own.Covers(bound[other.Name].Where) }
		if sameParts(own.Parts, target.Parts) && own.Covers(target.Where) && !slices.ContainsFunc(matches, wider) {
			matches = append(slices.DeleteFunc(matches, narrower), x)
		}
	}
	return matches, nil
}

// asWrittenHere returns an index with the session's value rules, scales and version, and with some behaviors of its arithmetic.
func (b *Binder) asWrittenHere(x catalog.Index, arithmetic semantics.Set) catalog.Index {
	x, _ = x.Rewritten(func(text string) (string, error) { // Rewritten fails only if the callback does.
		rules := semantics.Marked(text).WithPart(semantics.ValueRules|semantics.DuckDBExpressions|arithmetic, b.Semantics) | b.Semantics&semantics.DuckDBDialect
		rules = rules.WithVersion(compat.Version)
		return semantics.Mark(text, rules.With(semantics.OwnScales, b.types.Decimals.Available)), nil
	})
	if arithmetic.Has(semantics.NumericRules) {
		x.NumericRules = b.Semantics.Numerics()
	}
	return x
}

func (c *creation) conflictTarget(infer *pgquery.InferClause) (target BoundIndex, err error) {
	target.Parts = make([]planner.Expr, len(infer.IndexElems))
	for i, elem := range infer.IndexElems {
		n, err := c.elementExpr(elem.GetIndexElem(), -1) // The grammar keeps no location for a name.
		if err != nil {
			return target, c.WithLocation(err, infer.Location)
		}
		target.Parts[i], err = c.scalar.IndexExpr(n, c.table, false)
		if err != nil {
			return target, err
		}
	}
	if infer.WhereClause != nil {
		target.Where, err = c.scalar.IndexExpr(infer.WhereClause, c.table, true)
	}
	return target, err
}

// fillArguments replaces the parameters of a conflict target by their values, and reports whether
// all have one. Query builders send each constant as a parameter.
func (b *Binder) fillArguments(target *BoundIndex) (known bool, err error) {
	source := b.lookup.Env.History.Tables
	if source == nil {
		return true, nil
	}
	known = true
	value := func(p *planner.Param) (planner.Expr, error) {
		if querybind.IsClock(p) {
			return p, nil
		}
		if argument := source.Argument(p.Ordinal); argument != nil {
			return typecheck.CastIn(b.session.Zone, argument, p.DataType), nil
		}
		known = false
		return p, nil
	}
	for i := 0; i < len(target.Parts) && err == nil; i++ {
		target.Parts[i], err = ir.Substitute(target.Parts[i], value)
	}
	if target.Where != nil && err == nil {
		target.Where, err = ir.Substitute(target.Where, value)
	}
	return known, err
}

// sameParts compares two keys, whatever the order of their parts.
func sameParts(a, b []planner.Expr) bool { return containsAll(a, b) && containsAll(b, a) }

func containsAll(list, wanted []planner.Expr) bool {
	return !slices.ContainsFunc(wanted, func(w planner.Expr) bool {
		return !slices.ContainsFunc(list, func(e planner.Expr) bool { return planner.EqualExpr(e, w) })
	})
}
