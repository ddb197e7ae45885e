package consensus

import (
	"skein/catalog"
	"skein/internal/metastore"
	"skein/storage"
)

// retentionOf returns how much history the replicas of a table keep. It returns false if known is newer than the
// snapshot's version of the table, because the snapshot then cannot list its dropped columns.
func retentionOf(snapshot *metastore.MetaSnapshot, known *catalog.Table, now uint64) (storage.Retention, bool) {
	table, ok := snapshot.Stored(known.ID)
	if !ok || table.Temporary != nil {
		return storage.Retention{}, true // No statement can read its history or restore it.
	}
	retired, _ := snapshot.RetiredByID(table.ID)
	// Dropping a column advances Table.Defined. Other changes, such as of NOT NULL, do not, and must not raise the
	// horizon past open transactions.
	defined := min(snapshot.Histories[table.ID].Oldest(table), table.Defined)
	var held, unarchived uint64
	if !metastore.IsInternal(table.ID) {
		held, unarchived = metastore.HeldFrom(snapshot, now), metastore.UnarchivedFrom(snapshot)
	}
	return storage.Retention{
		Period: snapshot.HistoryRetention(table), Columns: snapshot.DroppedColumns(known), Defined: defined, Retired: retired.At,
		Held: held, Unarchived: unarchived, Origins: snapshot.BackupBegun && !metastore.IsInternal(table.ID),
	}, table.Version >= known.Version
}
