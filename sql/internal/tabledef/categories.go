package tabledef

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// changeCategories checks a column whose ArrowType has changed, and had the categories was.
func changeCategories(a *alterer, c *catalog.Column, was catalog.Categories, location int32) error {
	if now := c.Categories(); now != "" {
		if err := syntax.RequireGate(a.Reporter, compat.DeclaredTypes, location, "a column with categories"); err != nil {
			return err
		}
		if err := typecheck.DeclareCategories(c, now); err != nil {
			return a.WithLocation(err, location)
		}
	}
	if c.Categories() == was {
		return nil
	}
	mayRead := func(x catalog.Index) bool {
		return x.Computed() && strings.Contains(strings.Join(x.Parts, " ")+x.Where, catalog.QuoteIdent(c.Name))
	}
	// Stored results of comparisons would no longer match their expressions. The first categories are exempt for a
	// generated column, because pg_dump sets them after CREATE TABLE.
	readers, err := a.generatedFrom(c.Name)
	if err == nil && (len(readers) > 0 && was != "" || slices.ContainsFunc(a.table.Indexes, mayRead)) {
		return a.Unsupported(location, "changing the categories of column %q under a generated column, an expression index or a partial index", c.Name).
			WithHint("Drop that column or index first.")
	}
	return err
}
