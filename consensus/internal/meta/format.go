package meta

import (
	"slices"
	"strings"

	"skein/catalog"
)

// extensible is a request of an older command that has gained fields in format 3 or 4. It is
// written in such a format only if it uses them, so that older workers can read the rest.
type extensible interface{ needsFormat3() bool }

func (r CreateTable) needsFormat3() bool { return r.Table != nil && tableNeedsFormat3(r.Table) }

func (r AlterTable) needsFormat3() bool {
	return r.Definition != nil ||
		slices.ContainsFunc(r.Actions, func(a AlterAction) bool { return a.Cascade || a.Column != nil && columnNeedsFormat3(*a.Column) })
}

func tableNeedsFormat3(t *catalog.Table) bool {
	return t.View != nil || t.Comment != "" || t.KeyName != "" || t.KeyComment != "" || len(t.Checks) > 0 || t.WriteEpoch != 0 || t.Lock != nil ||
		slices.ContainsFunc(t.Columns, columnNeedsFormat3)
}

func columnNeedsFormat3(c catalog.Column) bool {
	return c.Comment != "" || c.Missing != "" || c.Generated != "" || c.Sequence != nil ||
		c.Type != nil && strings.Contains(catalog.TypeName(c.Type), "json")
}

// hasIndexes reports whether a request has indexes, which format 4 has added.
func hasIndexes(request any) bool {
	switch r := request.(type) {
	case CreateTable:
		return r.Table != nil && len(r.Table.Indexes) > 0
	case AlterTable:
		return r.Definition != nil && len(r.Definition.Indexes) > 0
	case *CreateTable:
		return hasIndexes(*r)
	case *AlterTable:
		return hasIndexes(*r)
	}
	return false
}
