package catalog

import (
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// fixedSeparator precedes the Fixed type in the definition of a numeric, unless that type is the default.
const fixedSeparator = " as "

func numericDefinition(t *coltype.NumericType) string {
	if arrow.TypeEqual(t.Fixed, coltype.NumericOf(t.Precision, t.Scale).Fixed) {
		return t.String()
	}
	return t.String() + fixedSeparator + TypeName(t.Fixed)
}

// parseNumeric reverses numericDefinition.
func parseNumeric(s string) (arrow.DataType, error) {
	own, fixedName, hasFixed := strings.Cut(s, fixedSeparator)
	t := coltype.NumericOf(0, 0)
	if _, args, _ := typeArguments(own); len(args) == 2 && args[0] > 0 && max(args[0], args[1], -args[1]) <= numeric.MaxPrecision {
		t = coltype.NumericOf(args[0], args[1])
	}
	if own != t.String() {
		return nil, fmt.Errorf("unknown type %q", s)
	}
	if !hasFixed {
		return t, nil
	}
	fixed, err := ParseType(fixedName)
	if err != nil || !arrow.IsDecimal(fixed.ID()) && !arrow.IsFloating(fixed.ID()) {
		return nil, fmt.Errorf("unknown type %q", s)
	}
	return t.WithFixed(fixed), nil
}
