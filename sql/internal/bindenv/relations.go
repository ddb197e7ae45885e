package bindenv

import (
	"context"

	"skein/catalog"
	"skein/internal/privilege"
)

// Catalog looks up tables by name. It is the only interface that a caller must implement.
type Catalog interface {
	// Table returns a table. For an unknown name it returns an error with code UndefinedTable, or nil and no
	// error. An empty schema stands for the session's search path.
	Table(ctx context.Context, schema, name string) (*catalog.Table, error)
	// TableNames lists the tables of a schema, for hints in errors. An empty schema stands for the search path.
	TableNames(ctx context.Context, schema string) []string
}

// Relations looks up definitions other than tables by name.
type Relations struct {
	ByID       ViewCatalog
	Objects    SchemaObjectCatalog
	Sequences  SequenceCatalog
	Indexes    IndexCatalog
	IndexNames IndexNameCatalog
	References ReferenceCatalog
	Readers    ReaderCatalog
	Order      RowOrderCatalog
	Names      NameCaseCatalog
}

// ViewCatalog is a Catalog that has views.
type ViewCatalog interface {
	// Relation returns the table or view with an id, or nil.
	Relation(catalog.TableID) *catalog.Table
}

// SchemaObjectCatalog is a Catalog that has functions and types.
type SchemaObjectCatalog interface {
	// ObjectsNamed returns the objects with a name. An empty schema stands for the search path, on
	// which an object hides later objects with the same signature.
	ObjectsNamed(kind privilege.Kind, schema, name string) ([]*catalog.Object, error)
	// Object returns the object with an id, or nil.
	Object(catalog.ObjectID) *catalog.Object
	// RequireObject records that the statement depends on an object. It fails unless the session's
	// role has the privileges, which may be none. If view is not nil, its owner needs them instead.
	RequireObject(o *catalog.Object, wanted privilege.Set, view *catalog.Table) error
}

// SequenceCatalog is a Catalog that has sequences.
type SequenceCatalog interface {
	// Sequence returns a sequence, or an error with code UndefinedTable. An empty schema stands for the search path.
	Sequence(ctx context.Context, schema, name string) (*catalog.Sequence, error)
}

// NameCaseCatalog is a Catalog that may match the names of tables in any case.
type NameCaseCatalog interface {
	// StoredName returns the spelling of the table or view that a name finds, or else the name.
	StoredName(schema, name string) string
}

// RowOrderCatalog is a Catalog whose tables and files may be read in their stored order.
type RowOrderCatalog interface {
	// KeepsOrder reports whether they are.
	KeepsOrder() bool
}

// IndexCatalog is a Catalog that has indexes.
type IndexCatalog interface {
	// IndexElsewhere reports whether another table in t's schema has an index with the name.
	IndexElsewhere(t *catalog.Table, name string) bool
}

// IndexNameCatalog is a Catalog that finds indexes by their names.
type IndexNameCatalog interface {
	// NamesIndex reports whether a name finds an index, and no other relation. An empty schema means the search path.
	NamesIndex(ctx context.Context, schema, name string) bool
}

// ReaderCatalog is a Catalog that knows what the stored queries read.
type ReaderCatalog interface {
	// PinnedColumns returns the names of the columns whose types the session's replacement of a table must keep, because
	// a view, a function or a policy uses them.
	PinnedColumns(*catalog.Table) []string
	// UsedColumns returns the columns of a table that a view, a function or a policy uses. It returns nil for an unknown name.
	UsedColumns(schema, name string) []catalog.Column
}

// ReferenceCatalog is a Catalog that has foreign keys.
type ReferenceCatalog interface {
	// ReferencesTo returns the foreign keys that reference a table.
	ReferencesTo(catalog.TableID) []catalog.Reference
}

// ReferencesTo returns the foreign keys that reference a table, if the catalog has foreign keys.
func (r Relations) ReferencesTo(t *catalog.Table) []catalog.Reference {
	if r.References == nil {
		return nil
	}
	return r.References.ReferencesTo(t.ID)
}
