package sortkey

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/sqlstate"
)

// Bind returns the key that a text describes among the columns of a table.
func Bind(t *catalog.Table, text string) (key []catalog.SortColumn, err error) {
	parts, err := Parse(text)
	if err != nil {
		return nil, err
	}
	for _, part := range parts {
		c, err := part.Bind(t)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(key, func(earlier catalog.SortColumn) bool { return earlier.Column == c.Column }) {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q appears twice in the sort key", part.Name)
		}
		key = append(key, c)
	}
	return key, nil
}

// Bind finds the part's column in a table, and checks its type.
func (p Part) Bind(t *catalog.Table) (catalog.SortColumn, error) {
	at, err := p.ordinal(t)
	if err != nil {
		return catalog.SortColumn{}, err
	}
	if c := &t.Columns[at]; !catalog.CanSortBy(c.Type) {
		err = sqlstate.New(sqlstate.FeatureNotSupported, "column %q of type %s in a sort key is not supported", c.Name, catalog.TypeName(c.Type)).
			WithHint("Sort by a generated column that holds a scalar part of the value.")
	}
	return catalog.SortColumn{Column: t.ColumnID(at), Descending: p.Descending}, err
}

// ordinal lets an unquoted name differ in case from its column, as a query does.
func (p Part) ordinal(t *catalog.Table) (int, error) {
	if at := t.Column(p.Name); at >= 0 {
		return at, nil
	}
	matches := func(c catalog.Column) bool { return !p.Quoted && strings.EqualFold(c.Name, p.Name) }
	at := slices.IndexFunc(t.Columns, matches)
	if at < 0 {
		return 0, sqlstate.New(sqlstate.UndefinedColumn, "the sort key names column %q, which table %q does not have", p.Name, t.Name)
	}
	if slices.ContainsFunc(t.Columns[at+1:], matches) {
		return 0, sqlstate.New(sqlstate.AmbiguousColumn, "column %q of the sort key matches several columns of table %q", p.Name, t.Name).
			WithHint("Write its name in double quotes.")
	}
	return at, nil
}

// Fitting returns the parts that a table can be sorted by.
func Fitting(t *catalog.Table, parts []Part) []Part {
	return slices.DeleteFunc(slices.Clone(parts), func(p Part) bool {
		_, err := p.Bind(t)
		return err != nil
	})
}
