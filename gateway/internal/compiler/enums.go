package compiler

import (
	"context"

	"skein/catalog"
	"skein/gateway/system"
	"skein/internal/privilege"
)

func (c infoCatalog) EnumNames() []catalog.EnumName {
	return system.EnumNames(c.state(), func(o *catalog.Object) bool {
		found, _ := c.ObjectsNamed(privilege.Type, "", o.Name) // The lookup can fail only if it names a schema.
		return len(found) > 0 && found[0].ID == o.ID
	})
}

func (c historyCatalog) WithSnapshotLabels(ctx context.Context, t *catalog.Table) (*catalog.Table, error) {
	in, err := c.compiler.sessions.Transaction(ctx, c.sources.tx)
	if len(catalog.EnumsOf(t.Columns)) == 0 {
		return t, err
	}
	c.sources.settings = true // The plan is valid for one transaction, so it must not be cached.
	if in == nil {
		return t, err
	}
	then := *t
	then.Columns = in.Snapshot.Catalog().ColumnsWithEnums(t.Columns)
	return &then, nil
}
