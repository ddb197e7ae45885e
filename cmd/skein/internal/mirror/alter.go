package mirror

import (
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgtype"

	"skein/internal/base/sqllex"
)

// reconcile completes the current definition t from the stored definition old, whose rows are at position. The catalog
// was read before the WAL reached flushed. It fails if the stream cannot bring the rows up to date.
func (t *table) reconcile(old *table, position, flushed pglogrepl.LSN) error {
	if problem := t.publicationProblem(); problem != "" {
		return needsPartialCopy("the publication %s", problem)
	}
	if reason := t.partsChanged(old); reason != "" {
		return needsPartialCopy("%s", reason)
	}
	if !slices.Equal(t.numbers(t.key()), old.numbers(old.key())) || !slices.Equal(t.numbers(t.identity()), old.numbers(old.identity())) {
		return needsCopy("its primary key or replica identity was changed")
	}
	if t.KeyIDs != old.KeyIDs {
		return needsCopy("its key was created again, so its values may have repeated")
	}
	t.TargetID = old.TargetID
	for i := range t.Columns {
		c := &t.Columns[i]
		was := old.numbered(c.Number)
		if was == nil {
			var known bool
			c.Fill, known = t.fillOf(c, old)
			if !known {
				return needsPartialCopy("the stream lacks the values of the new column %s", sqllex.QuoteName(c.Name))
			}
			c.Added = true
			continue
		}
		if reason := c.valuesChanged(was); reason != "" {
			return outdatedError(reason)
		}
		c.Added, c.Fill = was.Added, was.Fill
		if c.Target.Enum {
			c.Target = was.Target
		}
	}
	return t.recordAlterations(old, position, flushed)
}

// partsChanged returns why rows may have been added, removed or changed without a message in the stream, or "".
func (t *table) partsChanged(old *table) string {
	for _, was := range old.Parts {
		if reason := t.partChanged(old, was); reason != "" {
			return reason
		}
	}
	for _, p := range t.Parts {
		switch {
		case old.part(p.OID) != nil:
		case !p.Born:
			return "the partition " + p.Name + " was attached"
		case !p.Inherited:
			return "the partition " + p.Name + " was published after its creation"
		case p.Kind != "p" && p.Storage != p.OID: // A table's first relfilenode equals its OID.
			return "the new partition " + p.Name + " was rewritten"
		}
	}
	return ""
}

// partChanged is partsChanged for one part of the old definition.
func (t *table) partChanged(old *table, was part) string {
	p := t.part(was.OID)
	if p == nil || p.OID != t.OID && p.Attached != was.Attached {
		return "the partition " + was.Name + " was detached or dropped"
	}
	rewritten := p.Storage != was.Storage
	switch {
	case old.Fingerprints != nil && p.Published != was.Published:
		return "the publication of " + p.Name + " was altered"
	case len(p.Layout) < len(was.Layout):
		return "a change of " + p.Name + " was undone"
	// ALTER COLUMN ... TYPE ... USING can change all values and keep the type.
	case rewritten && !slices.Equal(p.Revisions[:len(was.Revisions)], was.Revisions):
		return p.Name + " was altered and rewritten"
	// PostgreSQL refuses SET UNLOGGED only for a table that the publication names.
	case rewritten && !p.Member && (p.Toast == 0 || p.Toast != was.Toast):
		return p.Name + " was rewritten, and may have been unlogged"
	case rewritten && t.ViaRoot && p.OID != t.OID:
		return "the partition " + p.Name + " may have been truncated"
	}
	for i, name := range was.Layout {
		at := t.column(p.Layout[i])
		if at < 0 || p.Revisions[i] == was.Revisions[i] {
			continue
		}
		if t.Columns[at].Generated == "v" || p.Missing[p.Layout[i]] != was.Missing[name] || old.Fingerprints != nil && p.sends(p.Layout[i]) != was.sends(name) {
			return "the expression of column " + sqllex.QuoteName(p.Layout[i]) + " may have changed"
		}
	}
	return ""
}

// sameText reports whether a change between two types that rewrites no row keeps the text of all values.
func sameText(a, b uint32) bool {
	plain := []uint32{pgtype.TextOID, pgtype.VarcharOID}
	return a == b || slices.Contains(plain, a) && slices.Contains(plain, b)
}

// valuesChanged returns why the column's values in Skein may differ from its values in PostgreSQL, or "".
func (c *column) valuesChanged(was *column) string {
	name := sqllex.QuoteName(c.Name)
	switch {
	case !sameText(c.Type, was.Type) || !c.Target.widens(was.Target):
		return fmt.Sprintf("the type of column %s was changed from %s to %s", name, was.TypeName, c.TypeName)
	case (c.Generated == "") != (was.Generated == ""):
		return "the expression of column " + name + " was changed"
	case c.Shape != was.Shape:
		return "the type " + was.TypeName + " was altered"
	}
	for oid, label := range was.Labels {
		if c.Labels[oid] != label {
			return fmt.Sprintf("the label %s of the enum %s was renamed", sqllex.QuoteString(label), was.TypeName)
		}
		if was.LabelRevisions != nil && c.LabelRevisions[oid] != was.LabelRevisions[oid] {
			return "labels of the enum " + was.TypeName + " were altered" // Two labels may have swapped their names temporarily.
		}
	}
	return ""
}

// fillOf returns the value that an added column has in all older rows, if the catalog proves that there is one.
func (t *table) fillOf(c *column, old *table) (fill *string, known bool) {
	var first string
	var has bool
	for i, p := range t.leaves() {
		value, ok := p.Missing[c.Name]
		// A rewrite stores the value in each row, and clears it in the catalog.
		if was := old.part(p.OID); !ok && (was == nil || was.Storage != p.Storage) {
			return nil, false
		}
		if i > 0 && (value != first || ok != has) {
			return nil, false
		}
		first, has = value, ok
	}
	if has && t.garbled && garbled(first) {
		return nil, false
	}
	if has {
		first = c.convert(cell{first, present}).text
		fill = &first
	}
	return fill, c.Generated == "" && c.Number > len(old.root().Layout)
}

// recordAlterations notes how the tuples that are still to come may differ from the definition.
func (t *table) recordAlterations(old *table, position, flushed pglogrepl.LSN) error {
	t.Settled = old.Settled
	for i := range t.Parts {
		p := &t.Parts[i]
		was := old.part(p.OID)
		if p.Parent != 0 {
			p.Since = flushed
			if was != nil && was.Parent != 0 {
				p.Since = was.Since
			}
		}
		if was == nil {
			continue
		}
		p.Altered = map[int]alteration{}
		if position < old.Settled {
			maps.Copy(p.Altered, was.Altered)
		}
		for j, name := range p.Layout {
			switch at := t.column(name); {
			// Release 0.3 may have added a column ahead of the stream.
			case j >= len(was.Layout) || old.Fingerprints == nil && at >= 0 && t.Columns[at].Added:
				p.Altered[j] |= added
			case name == "" && was.Layout[j] != "" && was.sends(was.Layout[j]):
				p.Altered[j] |= removed
			case name != "" && p.Revisions[j] != was.Revisions[j]:
				p.Altered[j] |= renamed
			default:
				continue
			}
			t.Settled = flushed
		}
	}
	for _, p := range t.Parts {
		if old.part(p.OID) == nil && (len(t.root().Altered) > 0 || slices.Contains(p.Layout, "")) {
			return needsPartialCopy("the partition %s was created while the columns changed", p.Name)
		}
	}
	return nil
}

// sameColumns reports whether two definitions have the same tuples, and the same table in Skein.
func (t *table) sameColumns(old *table) bool {
	return slices.Equal(t.root().Layout, old.root().Layout) && slices.EqualFunc(t.Columns, old.Columns, func(a, b column) bool {
		return a.Name == b.Name && a.declaration() == b.declaration() && (!a.Target.Enum || slices.Equal(a.LabelOrder, b.LabelOrder))
	})
}

// mapsDifferently reports whether the options change the type of an unaltered column, or whether it is excluded.
func (t *table) mapsDifferently(old *table) bool {
	for _, c := range t.Columns {
		was := old.numbered(c.Number)
		if was == nil || c.Type != was.Type || c.Modifier != was.Modifier {
			continue
		}
		if c.Target.Enum != was.Target.Enum || !c.Target.Enum && c.Target.Name != was.Target.Name || c.Target.Trimmed != was.Target.Trimmed {
			return true
		}
	}
	return !slices.EqualFunc(t.Omitted, old.Omitted, func(a, b column) bool { return a.Number == b.Number })
}
