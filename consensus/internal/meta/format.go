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

func (CreateView) needsFormat3() bool     { return true }
func (DefineSequence) needsFormat3() bool { return true }
func (CreateSchema) needsFormat3() bool   { return false }
func (PutUser) needsFormat3() bool        { return false }

func tableNeedsFormat3(t *catalog.Table) bool {
	return t.View != nil || t.Comment != "" || t.KeyName != "" || t.KeyComment != "" || len(t.Checks) > 0 || t.WriteEpoch != 0 || t.Lock != nil ||
		slices.ContainsFunc(t.Columns, columnNeedsFormat3)
}

func columnNeedsFormat3(c catalog.Column) bool {
	return c.Comment != "" || c.Missing != "" || c.Generated != "" || c.Sequence != nil ||
		c.Type != nil && strings.Contains(catalog.TypeName(c.Type), "json")
}

func tableNeedsFormat4(t *catalog.Table) bool {
	return len(t.Indexes) > 0 || len(t.ForeignKeys) > 0 || t.ACL != nil || slices.ContainsFunc(t.Columns, columnNeedsFormat4)
}

func columnNeedsFormat4(c catalog.Column) bool { return c.ArrowType != "" }

// needsFormat4 reports whether a request has indexes, foreign keys, owners, roles or Arrow types.
func needsFormat4(request any) bool {
	r, ok := request.(interface{ needsFormat4() bool })
	return ok && r.needsFormat4()
}

func (r CreateTable) needsFormat4() bool    { return r.Table != nil && tableNeedsFormat4(r.Table) }
func (r CreateView) needsFormat4() bool     { return r.View != nil && tableNeedsFormat4(r.View) }
func (r DefineSequence) needsFormat4() bool { return r.Owner != "" }
func (r CreateSchema) needsFormat4() bool   { return r.Owner != "" }
func (r PutUser) needsFormat4() bool        { return r.NoLogin != nil }

func (r AlterTable) needsFormat4() bool {
	d := r.Definition
	return d != nil && tableNeedsFormat4(&catalog.Table{Columns: d.Columns, Indexes: d.Indexes, ForeignKeys: d.ForeignKeys})
}
