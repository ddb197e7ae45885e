package load

import (
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/cli/client"
	"skein/internal/schema/sortkey"
	"skein/sqlstate"
)

// decideSortKey sets the sort key of a new table. An append only checks that --sort-key describes its table.
func (l *loader) decideSortKey(ctx context.Context, c *client.Client) (err error) {
	t, old := &l.target, ""
	t.sortKey = ""
	if t.existing != nil && (l.SortKey != nil || !t.appends) {
		if old, err = c.SortKey(ctx, t.qualified()); err != nil {
			return err
		}
	}
	switch {
	case l.SortKey != nil && t.appends:
		return l.checkSortKey(old)
	case l.SortKey != nil:
		t.sortKey = *l.SortKey
		_, err = t.bindSortKey(l.dataset.Schema, t.sortKey)
	case old != "":
		var parts []sortkey.Part
		parts, err = sortkey.Parse(old)
		t.sortKey = sortkey.Format(sortkey.Fitting(t.described(l.dataset.Schema), parts))
		l.notice(fmt.Sprintf("the new table keeps (%s) of the sort key (%s); --sort-key overrides this", t.sortKey, old))
	}
	return err
}

// checkSortKey fails unless --sort-key means the same as the key of the existing table.
func (l *loader) checkSortKey(stored string) error {
	t := &l.target
	wanted, err := t.bindSortKey(t.existing, *l.SortKey)
	if err != nil {
		return err
	}
	if key, err := t.bindSortKey(t.existing, stored); err != nil || slices.Equal(key, wanted) {
		return err
	}
	return sqlstate.New(sqlstate.InvalidTableDefinition, "table %s exists, and its sort key is (%s)", l.Table, stored).
		WithHint("--sort-key applies to a table that the load creates. ALTER TABLE ... SET (sort_key = ...) changes an existing one.")
}

// bindSortKey takes "" for no key.
func (t *target) bindSortKey(columns *arrow.Schema, text string) ([]catalog.SortColumn, error) {
	if text == "" {
		return nil, nil
	}
	return sortkey.Bind(t.described(columns), text)
}

func (t *target) described(columns *arrow.Schema) *catalog.Table {
	table := &catalog.Table{Name: t.Name}
	for _, f := range columns.Fields() {
		table.Columns = append(table.Columns, catalog.Column{Name: f.Name, Type: f.Type})
	}
	return table
}
