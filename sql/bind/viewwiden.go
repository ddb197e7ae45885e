package bind

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/shapefit"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/tabledef"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
)

// WidenColumns returns the columns of a materialized view with declarations that also hold the values of the wanted
// columns, and reports whether any has changed. It never narrows a column, because older snapshots, archives and
// concurrent refreshes have rows of the former declaration.
func WidenColumns(stored, wanted []catalog.Column) (columns []catalog.Column, changed bool) {
	columns = slices.Clone(stored)
	for i := range columns {
		c, w := &columns[i], &wanted[i]
		longer := c.MaxLength > 0 && (w.MaxLength == 0 || w.MaxLength > c.MaxLength)
		if longer {
			c.MaxLength = w.MaxLength
		}
		unpadded := c.Declared.Text == catalog.Char && w.Declared.Text != catalog.Char // CHAR holds no trailing spaces.
		if unpadded || longer && w.TextKind() == "" {
			c.Declared.Text = w.TextKind()
		}
		finer := typecheck.SecondsOf(c.Type, c.Declared).Rounds() && (!w.Declared.Precise || w.Declared.Digits > c.Declared.Digits)
		if finer {
			c.Declared = w.Declared
		}
		repadded := arrowtype.TextOf(c.ArrowType).Padding > 0 && typecheck.PaddedLength(c) != typecheck.PaddedLength(w)
		if repadded {
			c.ArrowType = arrowtype.Text{Padding: typecheck.PaddedLength(w)}.Remembered()
		}
		if longer || unpadded || finer || repadded || c.Domain != nil && c.DomainID() != w.DomainID() {
			c.Domain, changed = nil, true
		}
	}
	return columns, changed
}

// refreshedColumns returns the columns in which a materialized view can store the rows of its bound query. The sources
// may have changed their lengths, character types, precisions of seconds and domains since the view was created.
func refreshedColumns(b *binder, v *catalog.Table, rows *querybind.Output) []catalog.Column {
	wanted := querybind.ViewColumns(b.Binder, rows, nil)
	for i := range wanted { // Without the syntax tree, only the types and the traits show the casts.
		w, traits := &wanted[i], rows.Traits(i)
		w.Domain = traits.Domain
		if s := traits.Seconds; s.Precise {
			w.Declared = catalog.Declared{Precise: true, Digits: s.Digits, Fields: s.Fields}
		}
		if length, padded := pgtypes.CharacterLength(rows.Fields[i].Type); padded {
			w.MaxLength, w.Declared.Text = length, catalog.Char
		} else if traits.Length > 0 {
			w.MaxLength, w.Declared.Text = traits.Length, catalog.Varchar
		}
	}
	columns, _ := WidenColumns(v.Columns, wanted)
	return columns
}

// widenTypes gives the columns of a materialized view wider types where its bound query needs them.
func widenTypes(b *binder, v *catalog.Table, columns []catalog.Column, rows *querybind.Output) (err error) {
	var declared []catalog.Column // as a new view would have them
	for i := range columns {
		c, computed := &columns[i], rows.Fields[i].Type
		hasFixedScales := changesScales(c.Type, computed) && !v.View.SourcesRetyped
		wide := sqltype.Widened(c.Type, computed)
		followsSource := shapefit.IsInferred(c) && v.View.SourcesRetyped // A write may have widened the column of its table.
		if followsSource {
			wide = computed
		}
		if hasFixedScales || catalog.TypeName(wide) == catalog.TypeName(c.Type) || !b.Env.Upgrade.Open(compat.DashboardViews) {
			continue
		}
		if declared == nil {
			if declared, err = Rebind(b.Ctx, b.Env.Catalog, new(*v.View), v, nil); err != nil {
				return err
			}
		}
		if followsSource {
			c.ArrowType = rows.Traits(i).ArrowType
		}
		c.Type, c.Declared, c.Domain = pgtypes.Plain(wide), declared[i].Declared, nil
		if coltype.HasNumeric(wide) {
			c.Type = sqltype.WithFixed(c.Type, declared[i].Type)
		}
	}
	return nil
}

// NeedsWiderTypes reports whether a materialized view must be rewritten before it can store the columns of its refresh.
func NeedsWiderTypes(view *catalog.Table, wanted []catalog.Column) bool {
	return !slices.EqualFunc(view.Columns, wanted, func(c, w catalog.Column) bool { return catalog.TypeName(c.Type) == catalog.TypeName(w.Type) })
}

// PlanWidening plans the rewrite that NeedsWiderTypes asks for.
func PlanWidening(ctx context.Context, tables Catalog, view *catalog.Table, wanted []catalog.Column) (*AlterPlan, error) {
	return tabledef.PlanWidening(newBinder(ctx, &parse.Statement{}, Session{}, tables, nil).ddl().definitions(), view, wanted)
}
