package plancodec

import (
	"encoding/json"
	"slices"

	"skein/catalog"
	"skein/flightproto/internal/wire"
)

// EncodeDraft returns the definition of a table that is a draft, and otherwise nil.
func EncodeDraft(t *catalog.Table) ([]byte, error) {
	if !t.Draft {
		return nil, nil
	}
	definition := *t
	definition.Tablets, definition.ACL = nil, nil
	return json.Marshal(&definition)
}

// DecodeDraft lays what EncodeDraft has returned over the stored table.
func DecodeDraft(encoded []byte, stored *catalog.Table) (*catalog.Table, error) {
	if len(encoded) == 0 {
		return stored, nil
	}
	d := &catalog.Table{Draft: true}
	if err := json.Unmarshal(encoded, d); err != nil {
		return nil, wire.Malformed("definition of table %s: %v", stored.QualifiedName(), err)
	}
	lacks := func(at int) bool { return d.ColumnByID(stored.ColumnID(at)) < 0 }
	if d.ID != stored.ID || d.Version != stored.Version || slices.ContainsFunc(slices.Concat(stored.PrimaryKey, stored.Partitioning.Columns), lacks) {
		return nil, wire.Malformed("the definition does not fit table %s", stored.QualifiedName())
	}
	d.PrimaryKey = d.SameColumns(stored, stored.PrimaryKey)
	// Only stored indexes have pages.
	d.Indexes = slices.DeleteFunc(slices.Clone(stored.Indexes), func(x catalog.Index) bool {
		return slices.ContainsFunc(x.Columns, func(id int) bool { return d.ColumnByID(id) < 0 })
	})
	return d.Over(stored), nil
}
