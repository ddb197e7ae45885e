package bindenv

import (
	"context"
	"time"

	"skein/catalog"
	"skein/planner"
)

// History serves reads at an earlier time: AS OF SYSTEM TIME, changes() and backups.
type History struct {
	Tables   HistoryCatalog
	Changes  ChangeCatalog
	Columns  HistoryAccessCatalog
	Backups  BackupCatalog
	Archives ArchiveCatalog
}

// HistoryCatalog is a Catalog that supports time travel. The time of AS OF SYSTEM TIME
// decides which columns a table has, so it is evaluated during binding. A statement that has
// called one of these methods must be bound again for each execution.
type HistoryCatalog interface {
	// Now returns the current time, which is the same throughout one statement.
	Now() time.Time
	// Argument returns the value of a parameter, counted from 1. It returns nil while the statement is only being prepared.
	Argument(ordinal int) *planner.Literal
	// TableAt returns the table that had a name at a time, with its AsOf set, if the session may read
	// it. A zero time means that the time is not known yet, and finds the newest definition.
	TableAt(ctx context.Context, schema, name string, at time.Time) (*catalog.Table, error)
}

// ChangeCatalog is a HistoryCatalog that supports changes().
type ChangeCatalog interface {
	HistoryCatalog
	// Changes returns the definition with which a scan reads a table's changes in the interval (after, upTo].
	// A zero time means that the time is not known yet.
	Changes(ctx context.Context, schema, name string, after, upTo time.Time) (*catalog.Table, error)
}

// HistoryAccessCatalog is a HistoryCatalog that can hide columns of a historical table from a session.
type HistoryAccessCatalog interface {
	// Withheld returns the ordinals of the hidden columns, for a result of TableAt or Changes.
	Withheld(past *catalog.Table) ([]int, error)
}

// BackupCatalog is a Catalog that supports skein.stored_rows, through which a backup reads a table.
type BackupCatalog interface {
	// NoteBackup records that the statement reads skein.stored_rows.
	NoteBackup()
	// WithSnapshotLabels returns a table whose enum types are those of the transaction's snapshot.
	WithSnapshotLabels(context.Context, *catalog.Table) (*catalog.Table, error)
}

// ArchiveCatalog is a BackupCatalog that supports skein.stored_rows at a moment, and skein.stored_changes.
type ArchiveCatalog interface {
	BackupCatalog
	// StoredAt returns a table with the columns and enum labels of a moment, and with its AsOf set, if the session may
	// back up all its rows. A moment counts microseconds of Unix time. The statement must be bound for each execution.
	StoredAt(ctx context.Context, id catalog.TableID, moment int64) (*catalog.Table, error)
}
