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

func tableNeedsFormat4(t *catalog.Table) bool { return len(t.Indexes) > 0 || len(t.ForeignKeys) > 0 }

// needsFormat4 reports whether a request has indexes or foreign keys.
func needsFormat4(request any) bool {
	switch r := request.(type) {
	case CreateTable:
		return r.Table != nil && tableNeedsFormat4(r.Table)
	case AlterTable:
		return r.Definition != nil && (len(r.Definition.Indexes) > 0 || len(r.Definition.ForeignKeys) > 0)
	case *CreateTable:
		return needsFormat4(*r)
	case *AlterTable:
		return needsFormat4(*r)
	}
	return false
}
