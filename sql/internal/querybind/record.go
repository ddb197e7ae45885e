package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/inline"
	"skein/sql/internal/typecheck"
)

// fitRecord rounds the fields of a row to the precisions in declared, and tests their domains. The result has the type dt.
func fitRecord(b *ExprBinder, e planner.Expr, dt arrow.DataType, declared typecheck.Traits, location int32) (planner.Expr, error) {
	if declared.Fields == nil || !slices.ContainsFunc(*declared.Fields, needsFitting) {
		return e, nil
	}
	call := inline.Call{Args: []planner.Expr{e}}.WithPlaceholders(true)
	row := &planner.Call{Func: "row", DataType: dt}
	var tests []DomainTest
	var kept []typecheck.Traits
	for i, part := range coltype.Parts(dt) {
		t := declared.Field(i)
		field, err := b.types.Convert(t.Seconds.Round(typecheck.Field(call.Args[0], i)), part)
		if err == nil && t.Domain != nil && t.Domain.Domain.Base.MaxLength > 0 {
			field, err = toDomainBase(b, field, t.Domain, location)
		}
		if err == nil && t.Domain != nil {
			var own []DomainTest
			own, err = DomainTests(b.Ctx, t.Domain, field)
			tests = append(tests, own...)
		}
		if err != nil {
			return nil, err
		}
		row.Args, kept = append(row.Args, field), append(kept, typecheck.Traits{Domain: t.Domain, Seconds: t.Seconds})
	}
	out := b.At(call.Substitute(typecheck.NullWith(afterTests(b, row, tests...), call.Args[0])), location)
	return b.types.Traits.Set(out, typecheck.Traits{Fields: &kept}), b.step(inline.Size(out))
}

func needsFitting(t typecheck.Traits) bool { return t.Domain != nil || t.Seconds.Rounds() }

// rowTraits returns what fitRecord needs to know of a relation's whole row.
func rowTraits(columns []ScopeColumn) typecheck.Traits {
	if !slices.ContainsFunc(columns, func(c ScopeColumn) bool { return needsFitting(c.traits) }) {
		return typecheck.Traits{}
	}
	fields := make([]typecheck.Traits, len(columns))
	for i, c := range columns {
		fields[i] = typecheck.Traits{Domain: c.traits.Domain, Seconds: c.traits.Seconds}
	}
	return typecheck.Traits{Fields: &fields}
}

// isLargeRow reports whether a row should be computed once, because a copy for each field would make the plan too large.
func isLargeRow(e planner.Expr) bool {
	const mostCopiedTerms = 2000
	return inline.Size(e)*len(coltype.Parts(e.Type())) > mostCopiedTerms
}
