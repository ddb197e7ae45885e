package bind

import (
	"context"

	"skein/sql/internal/bindenv"
)

// A Catalog may also implement any of the other interfaces here, and PreparedCatalog. Where one is
// missing, the binder refuses the feature, or skips the check or the notification.
type (
	// Catalog looks up tables by name. It is the only interface that a caller of Bind must implement.
	Catalog = bindenv.Catalog

	// ViewCatalog is a Catalog that has views.
	ViewCatalog = bindenv.ViewCatalog
	// SchemaObjectCatalog is a Catalog that has functions and types.
	SchemaObjectCatalog = bindenv.SchemaObjectCatalog
	// SequenceCatalog is a Catalog that has sequences.
	SequenceCatalog = bindenv.SequenceCatalog
	// NameCaseCatalog is a Catalog that may match the names of tables in any case.
	NameCaseCatalog = bindenv.NameCaseCatalog
	// RowOrderCatalog is a Catalog whose tables and files may be read in their stored order.
	RowOrderCatalog = bindenv.RowOrderCatalog
	// IndexCatalog is a Catalog that has indexes.
	IndexCatalog = bindenv.IndexCatalog
	// IndexNameCatalog is a Catalog that finds indexes by their names.
	IndexNameCatalog = bindenv.IndexNameCatalog
	// ReaderCatalog is a Catalog that knows what the stored queries read.
	ReaderCatalog = bindenv.ReaderCatalog
	// ReferenceCatalog is a Catalog that has foreign keys.
	ReferenceCatalog = bindenv.ReferenceCatalog

	// AccessCatalog is a Catalog that enforces privileges.
	AccessCatalog = bindenv.AccessCatalog
	// PrivilegeQuestion is a call of a function such as has_table_privilege.
	PrivilegeQuestion = bindenv.PrivilegeQuestion
	// ColumnAccessCatalog is an AccessCatalog that enforces privileges on single columns.
	ColumnAccessCatalog = bindenv.ColumnAccessCatalog
	// RowSecurityCatalog is a Catalog that enforces row-level security.
	RowSecurityCatalog = bindenv.RowSecurityCatalog
	// NamesakeCatalog is a RowSecurityCatalog in which a table can take over the name of another.
	NamesakeCatalog = bindenv.NamesakeCatalog

	// HistoryCatalog is a Catalog that supports time travel.
	HistoryCatalog = bindenv.HistoryCatalog
	// ChangeCatalog is a HistoryCatalog that supports changes().
	ChangeCatalog = bindenv.ChangeCatalog
	// HistoryAccessCatalog is a HistoryCatalog that can hide columns of a historical table from a session.
	HistoryAccessCatalog = bindenv.HistoryAccessCatalog
	// BackupCatalog is a Catalog that supports skein.stored_rows, through which a backup reads a table.
	BackupCatalog = bindenv.BackupCatalog
	// ArchiveCatalog is a BackupCatalog that supports skein.stored_rows at a moment, and skein.stored_changes.
	ArchiveCatalog = bindenv.ArchiveCatalog

	// FileCatalog is a Catalog that can read files.
	FileCatalog = bindenv.FileCatalog
	// FileRequest names files and says how to read them.
	FileRequest = bindenv.FileRequest
	// FileOption is a named argument of a function that reads files, or an option of COPY.
	FileOption = bindenv.FileOption
	// LakeCatalog is a Catalog that has Delta and Iceberg tables.
	LakeCatalog = bindenv.LakeCatalog
	// Lakes provides the metadata of Delta and Iceberg tables.
	Lakes = bindenv.Lakes
	// IcebergCatalogs is a Lakes that lists REST catalogs.
	IcebergCatalogs = bindenv.IcebergCatalogs

	// SettingCatalog is a Catalog that provides the session's settings.
	SettingCatalog = bindenv.SettingCatalog
	// SetConfigCatalog is a SettingCatalog whose statements can change and read settings while they run.
	SetConfigCatalog = bindenv.SetConfigCatalog
	// NoticeCatalog is a Catalog that passes notices on to the client.
	NoticeCatalog = bindenv.NoticeCatalog
	// TransactionCatalog is a Catalog that numbers transactions.
	TransactionCatalog = bindenv.TransactionCatalog
	// CursorCatalog is a Catalog that provides the cursors of a session.
	CursorCatalog = bindenv.CursorCatalog
	// SearchCatalog is a Catalog that can run a query during binding, as PIVOT does to find its columns.
	SearchCatalog = bindenv.SearchCatalog
	// SurveyCatalog is a Catalog that can run a query during binding to find the order of day and month.
	SurveyCatalog = bindenv.SurveyCatalog
	// AliasCatalog is a Catalog in which the default schema may have another name.
	AliasCatalog = bindenv.AliasCatalog
	// PathCatalog is a Catalog that has a search path.
	PathCatalog = bindenv.PathCatalog
	// CallerCatalog is a Catalog with which the binder detects where an inlined function would behave differently from PostgreSQL.
	CallerCatalog = bindenv.CallerCatalog
	// PostgresCatalog is a Catalog whose system tables depend on the session's protocol.
	PostgresCatalog = bindenv.PostgresCatalog
	// VersionCatalog is a Catalog that provides the cluster's compatibility version.
	VersionCatalog = bindenv.VersionCatalog

	// ObjectCatalog is a Catalog that identifies objects by their oids in pg_catalog.
	ObjectCatalog = bindenv.ObjectCatalog
	// ObjectText is a text that belongs to an object, such as its comment or its definition.
	ObjectText = bindenv.ObjectText
	// IdentityCatalog is an ObjectCatalog that names the objects of all classes.
	IdentityCatalog = bindenv.IdentityCatalog
	// ObjectIdentity has the names of an object.
	ObjectIdentity = bindenv.ObjectIdentity
	// DefinitionCatalog is an ObjectCatalog that provides what PostgreSQL's tools also query.
	DefinitionCatalog = bindenv.DefinitionCatalog
	// DumpCatalog is an ObjectCatalog that knows which views a dump cannot restore.
	DumpCatalog = bindenv.DumpCatalog
	// FunctionCatalog is an ObjectCatalog that has user-defined functions.
	FunctionCatalog = bindenv.FunctionCatalog
	// EnumCatalog is an ObjectCatalog that has enum types.
	EnumCatalog = bindenv.EnumCatalog
	// DirectoryCatalog is an ObjectCatalog that lists its objects.
	DirectoryCatalog = bindenv.DirectoryCatalog
	// LookupCatalog is an ObjectCatalog that can describe some objects without listing all.
	LookupCatalog = bindenv.LookupCatalog
	// PinnedCatalog is one version of a LookupCatalog.
	PinnedCatalog = bindenv.PinnedCatalog
)

// AsOwner returns a context in which a Catalog must answer for the owner of a materialized view, and not
// for the role that refreshes it.
func AsOwner(ctx context.Context, owner string) context.Context { return bindenv.AsOwner(ctx, owner) }

// OwnerIn returns the role of AsOwner, or false if the Catalog should answer for the session's role.
func OwnerIn(ctx context.Context) (string, bool) { return bindenv.OwnerIn(ctx) }

// DefinerCatalog is an AccessCatalog that has SECURITY DEFINER functions.
type DefinerCatalog = bindenv.DefinerCatalog
