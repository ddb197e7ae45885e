package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/cmpop"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// A variant has the type JSON, whose text would give wrong answers: 9 follows 350, and a string has quotes. The methods
// in this file give an operation the value instead. Orders does that for sorting.

// IsVariant reports whether e is JSON that stands for a variant. Only DuckDB's dialect tells the two apart.
func (s *Shapes) IsVariant(e planner.Expr) bool {
	return e.Type() == catalog.JSON && s.types.Orders.Of(e) == ByValue && s.knowsMaps()
}

// Unquoted returns the text of a variant. A string loses its quotes.
func (s *Shapes) Unquoted(e planner.Expr) (planner.Expr, error) {
	return s.types.Call("json_extract_string", []planner.Expr{e, UntypedString("$")}, s.types.report.LocationOf(e))
}

// VariantNumber converts a variant to a number that keeps all its digits. It returns other values as they are.
func (s *Shapes) VariantNumber(e planner.Expr) (planner.Expr, error) {
	if !s.IsVariant(e) {
		return e, nil
	}
	text, err := s.Unquoted(e)
	if err != nil {
		return nil, err
	}
	return s.types.Convert(text, coltype.Numeric)
}

// hasVariant reports whether e is a list or a struct with a variant in it.
func (s *Shapes) hasVariant(e planner.Expr) bool {
	isVariant := func(part arrowtype.Shape) bool { return part.Variant }
	return coltype.IsNested(e.Type()) && s.Of(e).Has(isVariant) && s.knowsMaps()
}

// variantNumbers applies VariantNumber to some expressions. It returns nil if none is a variant.
func (s *Shapes) variantNumbers(exprs []planner.Expr) (numbers []planner.Expr, err error) {
	if !slices.ContainsFunc(exprs, s.IsVariant) {
		return nil, nil
	}
	numbers = make([]planner.Expr, len(exprs))
	for i := 0; i < len(exprs) && err == nil; i++ {
		numbers[i], err = s.VariantNumber(exprs[i])
	}
	return numbers, err
}

// variantsAmongNumbers converts the variants among the branches of COALESCE and its like, if another branch is a number.
func (s *Shapes) variantsAmongNumbers(branches []planner.Expr) ([]planner.Expr, error) {
	isNumber := func(e planner.Expr) bool { return sqltype.IsNumber(e.Type()) }
	if !slices.ContainsFunc(branches, isNumber) || !slices.ContainsFunc(branches, s.IsVariant) {
		return branches, nil
	}
	return s.variantNumbers(branches)
}

// numberArguments returns the arguments with which a call that takes no variant resolves, or nil.
func (s *Shapes) numberArguments(args []planner.Expr, resolve func([]planner.Expr) (exec.Signature, error)) []planner.Expr {
	numbers, err := s.variantNumbers(args)
	if numbers == nil || err != nil {
		return nil
	}
	if _, err := resolve(numbers); err != nil {
		return nil
	}
	return numbers
}

// variantKeys returns the operands for the comparison of a variant with a value that a variant can have. It returns nil
// for other operations. Values of different kinds are never equal, so a string among numbers is no error.
func (s *Shapes) variantKeys(op string, operands ...planner.Expr) (keys []planner.Expr, err error) {
	lacksKey := func(e planner.Expr) bool { return !hasVariantKey(e) }
	if !cmpop.Is(op) || !slices.ContainsFunc(operands, s.IsVariant) || slices.ContainsFunc(operands, lacksKey) {
		return nil, nil
	}
	for _, e := range operands {
		if e, err = s.types.DefaultToText(e); err != nil {
			return nil, err
		}
		if e, err = s.asVariant(e); err != nil {
			return nil, err
		}
		if e, err = s.call(jsonfn.ComparisonKey, e); err != nil {
			return nil, err
		}
		keys = append(keys, e)
	}
	return keys, nil
}

// hasVariantKey reports whether JSON has the kind of a value. It lacks dates, for example, so a variant is cast to those.
func hasVariantKey(e planner.Expr) bool {
	leaf, _ := coltype.Leaf(e.Type())
	return IsUntyped(e) || coltype.IsJSON(leaf) || sqltype.IsText(leaf) || sqltype.IsNumber(leaf) || leaf.ID() == arrow.BOOL
}

// asVariant encodes a value as the reader of variants does.
func (s *Shapes) asVariant(e planner.Expr) (planner.Expr, error) {
	if coltype.IsJSON(e.Type()) {
		return s.types.Convert(e, catalog.JSON)
	}
	return s.types.Call("to_json", []planner.Expr{e}, s.types.report.LocationOf(e))
}
