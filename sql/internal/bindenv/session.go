package bindenv

import (
	"context"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/planner"
)

// Session reaches the client's session and its transaction.
type Session struct {
	// TransactionTime is the value of now(). If it is zero, now() is the time of the statement.
	TransactionTime time.Time

	Settings  SettingCatalog
	SetConfig SetConfigCatalog
	Notices   NoticeCatalog
	Cursors   CursorCatalog
	Search    SearchCatalog
	Survey    SurveyCatalog
	Path      PathCatalog
	Alias     AliasCatalog
	Caller    CallerCatalog
	Protocol  PostgresCatalog
	Numbers   TransactionCatalog
}

// SettingCatalog is a Catalog that provides the session's settings.
type SettingCatalog interface {
	// Setting returns a value as SHOW does, or an error with code UndefinedObject. The
	// value becomes a constant, so the bound statement is valid for one execution.
	Setting(ctx context.Context, name string) (string, error)
}

// SetConfigCatalog is a SettingCatalog whose statements can change and read settings while they run.
type SetConfigCatalog interface {
	// NoteSetConfig records that the statement changes settings.
	NoteSetConfig()
	// SetsConfig reports whether NoteSetConfig was called.
	SetsConfig() bool
	// IsCustomSetting reports whether a later SET can create a setting of that name.
	IsCustomSetting(name string) bool
}

// TransactionCatalog is a Catalog that numbers transactions.
type TransactionCatalog interface {
	// TransactionNumber returns the value of txid_current(). It becomes a constant, so the bound statement is valid for one execution.
	TransactionNumber(ctx context.Context) (uint64, error)
}

// NoticeCatalog is a Catalog that passes notices on to the client.
type NoticeCatalog interface {
	Notice(text string)
}

// CursorCatalog is a Catalog that provides the cursors of a session.
type CursorCatalog interface {
	// CursorSchema returns the columns of a cursor, or nil if the session has none of that name. A statement that is
	// bound with the result is valid for one execution in that session.
	CursorSchema(ctx context.Context, name string) (*arrow.Schema, error)
}

// SearchCatalog is a Catalog that can run a query during binding, as PIVOT does to find its columns.
// Such a statement must be bound again for each execution.
type SearchCatalog interface {
	HistoryCatalog
	// Search runs a query of one text column in the session, and calls emit for each value that is not NULL.
	Search(ctx context.Context, query planner.Node, emit func(string) error) error
}

// SurveyCatalog is a Catalog that can run a query during binding to find the order of day and month. A statement that has
// called one of these methods must be bound again for each execution.
type SurveyCatalog interface {
	// Survey is SearchCatalog.Search for a query that has no effect on the statement's columns.
	Survey(ctx context.Context, query planner.Node, emit func(string) error) error
	// SharedArgument is HistoryCatalog.Argument, but returns nil if the value differs between the sets of parameters.
	SharedArgument(ordinal int) *planner.Literal
}

// PathCatalog is a Catalog that has a search path.
type PathCatalog interface {
	// SearchPath returns the schemas in which unqualified names are looked up. With implicit, it includes the schemas of
	// temporary and system tables.
	SearchPath(implicit bool) []string
	// WithSearchPath returns the catalog with another path.
	WithSearchPath([]string) Catalog
}

// AliasCatalog is a Catalog in which the default schema may have another name.
type AliasCatalog interface {
	// WithoutAlias returns the catalog in which the default schema has no other name.
	WithoutAlias() Catalog
}

// CallerCatalog is a Catalog with which the binder detects where an inlined function would behave differently from PostgreSQL.
type CallerCatalog interface {
	// PostgresClient reports whether the statement comes from a PostgreSQL client.
	PostgresClient() bool
	// SearchPath returns the schemas in which names are looked up. With implicit, pg_catalog is among them.
	SearchPath(implicit bool) []string
	// RelationOn returns the relation that a name resolves to on a search path, or nil. A nil path is the session's.
	RelationOn(path []string, schema, name string) *catalog.Table
	// ObjectOn is like RelationOn for a function or type with the same signature as like.
	ObjectOn(path []string, schema, name string, like *catalog.Object) *catalog.Object
	// NoteVolatileRead records that a volatile function reads a source, and may be called for each row.
	NoteVolatileRead(function *catalog.Object, source *catalog.ViewSource)
}

// PostgresCatalog is a Catalog whose system tables depend on the session's protocol.
type PostgresCatalog interface {
	// ForFlight returns the catalog with the system tables of a Flight session.
	ForFlight() Catalog
}

// Upgrade describes the state of a rolling upgrade.
type Upgrade struct {
	Version VersionCatalog
}

// Open reports whether a plan may use what is behind a gate.
func (u Upgrade) Open(g compat.Gate) bool {
	return u.Version != nil && u.Version.Compatibility().Open(g)
}

// VersionCatalog is a Catalog that provides the cluster's compatibility version.
type VersionCatalog interface {
	Compatibility() compat.Cluster
}
