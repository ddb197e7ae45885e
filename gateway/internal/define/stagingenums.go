package define

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// withCurrentEnums returns a copy of the request's relation that has this cluster's enum types in
// place of the backup's. The values correspond by their labels.
func withCurrentEnums(meta *metastore.MetaSnapshot, r staging.Request) (*catalog.Table, error) {
	types, names, rekeyed := map[uint64]arrow.DataType{}, map[string]string{}, false
	for _, was := range catalog.EnumsOf(r.Table.Columns) {
		o, err := currentObject(meta, r, catalog.ObjectID(was.Object))
		if err != nil {
			return nil, err
		}
		if o.Enum == nil {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not a type", o)
		}
		types[was.Object], names[catalog.QualifiedTypeName(was)] = o.EnumType(), o.QualifiedName()
		if _, kept := catalog.RenamedLabels(was.Values, o.Enum.Values); !kept {
			for i := range r.Table.Columns {
				rekeyed = rekeyed || slices.Contains(r.Table.Partitioning.Columns, i) && arrow.TypeEqual(r.Table.Columns[i].Type, was)
			}
		}
	}
	t := r.Table.WithTypeNames(names)
	for i, c := range t.Columns {
		t.Columns[i].Type = coltype.MapEnums(c.Type, func(was *coltype.EnumType) arrow.DataType { return types[was.Object] })
	}
	if rekeyed && t.Partitioning.Buckets == 0 { // The range bounds are keys of the backup's type.
		t.Tablets = []catalog.Tablet{{}}
	}
	return t, nil
}

// nameCurrentEnums updates the type names that a stored query records for the enum columns that it uses.
func nameCurrentEnums(meta *metastore.MetaSnapshot, source *catalog.ViewSource) {
	t := meta.Relation(source.Table)
	if t == nil {
		return
	}
	source.Columns = slices.Clone(source.Columns)
	for i, c := range source.Columns {
		if at := c.Ordinal(t); c.Used() && at >= 0 && coltype.HasEnum(t.Columns[at].Type) {
			source.Columns[i].Type = catalog.TypeName(t.Columns[at].Type)
		}
	}
}
