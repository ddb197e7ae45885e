package staging

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/types/coltype"
)

// HasNumerics reports whether some definitions need the gate compat.Numerics. It skips nil elements.
func HasNumerics(relations []*catalog.Table, objects []*catalog.Object) bool {
	return slices.ContainsFunc(relations, relationHasNumerics) || slices.ContainsFunc(objects, objectHasNumerics)
}

func relationHasNumerics(t *catalog.Table) bool {
	if t == nil {
		return false
	}
	expressions, _ := json.Marshal([]any{t.Checks, t.Indexes}) // Descriptors always encode.
	return slices.ContainsFunc(t.Columns, columnHasNumerics) || bytes.Contains(expressions, []byte(ownScales))
}

// ownScales is the mark of semantics.OwnScales in stored SQL.
const ownScales = "scales=own"

func columnHasNumerics(c catalog.Column) bool {
	return coltype.HasNumeric(c.Type) || strings.Contains(c.Default, ownScales) || strings.Contains(c.Generated, ownScales)
}

func objectHasNumerics(o *catalog.Object) bool {
	switch {
	case o == nil:
		return false
	case o.Function != nil:
		return slices.ContainsFunc(slices.Concat(o.Function.Params, o.Function.Results), columnHasNumerics)
	}
	return o.Domain != nil && relationHasNumerics(o.DomainTable())
}
