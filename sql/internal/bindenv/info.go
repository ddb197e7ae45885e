package bindenv

import (
	"context"

	"skein/catalog"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/privilege"
)

// Info provides the results of PostgreSQL's system information functions, such as pg_get_viewdef.
// If Objects is nil, so are the other fields.
type Info struct {
	Objects     ObjectCatalog
	Definitions DefinitionCatalog
	Dumps       DumpCatalog
	Functions   FunctionCatalog
	Identities  IdentityCatalog
	Enums       EnumCatalog
	Directory   DirectoryCatalog
	Lookups     LookupCatalog
}

// ObjectCatalog is a Catalog that identifies objects by their oids in pg_catalog.
type ObjectCatalog interface {
	// RelationOID returns the oid of a relation. The schema may be empty.
	RelationOID(ctx context.Context, schema, name string) (int64, error)
	// SchemaOID returns the oid of a schema.
	SchemaOID(name string) (int64, error)
	// Comments lists all comments.
	Comments() []ObjectText
	// ViewQueries lists the queries of all views.
	ViewQueries() []ObjectText
	// ConstraintClauses lists the SQL of all constraints.
	ConstraintClauses() []ObjectText
	// RoleNames lists the names of all roles.
	RoleNames() []ObjectText
	// IndexDefinitions lists the SQL of each index, and then the names of its columns.
	IndexDefinitions() []ObjectText
	// PartitionKeys lists what follows PARTITION BY for all tables that have the clause.
	PartitionKeys() []ObjectText
	// VisibleRelations lists the relations that an unqualified name finds.
	VisibleRelations() []int64
}

// ObjectText is a text that belongs to an object, such as its comment or its definition.
type ObjectText struct {
	OID    int64
	Class  string // the system table that lists the object
	Column int64  // from 1, or 0 for the object itself
	Text   string
}

// DefinitionCatalog is an ObjectCatalog that provides what PostgreSQL's tools, such as psql and pg_dump, also query.
type DefinitionCatalog interface {
	// SearchPath lists the existing schemas of the path that the role may use, in lookup order. With
	// implicit, the list begins with the schemas that are searched without being named.
	SearchPath(implicit bool) []string
	// HiddenFunctions lists the functions that an unqualified name does not find.
	HiddenFunctions() []int64
	// RuleDefinitions lists the SQL of the rules, which only views have.
	RuleDefinitions() []ObjectText
	// StructTypes returns the names of the columns' struct types, keyed by their type modifiers.
	StructTypes() map[int64]string
	// ViewQuery is like ViewQueries for one view.
	ViewQuery(oid int64) []ObjectText
}

// DumpCatalog is an ObjectCatalog that knows which views a dump cannot restore.
type DumpCatalog interface {
	// CheckDump fails if the session is that of pg_dump, and the view has rows that its query cannot compute again.
	CheckDump(ctx context.Context, view int64) error
}

// FunctionCatalog is an ObjectCatalog that has user-defined functions.
type FunctionCatalog interface {
	// ObjectsNamed returns the objects with a name. An empty schema stands for the search path.
	ObjectsNamed(kind privilege.Kind, schema, name string) ([]*catalog.Object, error)
	// FunctionOID returns the oid of a function in pg_proc.
	FunctionOID(*catalog.Object) int64
	// FunctionTexts lists the results of pg_get_functiondef, or of a similar function that describer names.
	FunctionTexts(describer string) []ObjectText
}

// EnumCatalog is an ObjectCatalog that has enum types.
type EnumCatalog interface{ EnumNames() []catalog.EnumName }

// DirectoryCatalog is an ObjectCatalog that lists its objects. A statement that calls one of these methods must be bound again
// for each execution.
type DirectoryCatalog interface {
	// Directory lists the objects of a class. Their values are their shortest names.
	Directory(ctx context.Context, class objectfn.Class) (objectfn.Directory, error)
	// Sizes returns the sizes in bytes of the relations and the database by oid, and the sizes of their indexes.
	// An oid that is not listed has no size. Unknown sizes are negative.
	Sizes(ctx context.Context) (own, indexes map[int64]int64)
}

// LookupCatalog is an ObjectCatalog that can describe some objects without listing all, also after the statement is bound.
type LookupCatalog interface {
	// LooksUp reports whether the binder should use Pin.
	LooksUp() bool
	// Pin returns the present version of the catalog.
	Pin() PinnedCatalog
}

// PinnedCatalog is one version of a catalog, as one session sees it.
type PinnedCatalog struct {
	// Scope differs between the catalogs of one statement that may answer differently.
	Scope string
	// About returns a catalog whose lists are right for the objects that keys name, or with nil for all objects.
	// It is safe for concurrent use.
	About func(keys *objectfn.Keys) Catalog
	// Directories, if not nil, has the statement's directories by their identities, so that its calls share them.
	Directories map[string]*objectfn.Lazy
}
