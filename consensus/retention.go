package consensus

import (
	"skein/catalog"
	"skein/consensus/internal/meta"
	"skein/storage"
)

// retentionOf says what the replicas of a table keep of its past. It returns false if a replica
// knows a later version of the table, whose dropped columns the snapshot cannot list.
func retentionOf(snapshot *meta.MetaSnapshot, known *catalog.Table) (storage.Retention, bool) {
	table, ok := snapshot.Stored(known.ID)
	if !ok {
		return storage.Retention{}, true // Nothing can bring it back.
	}
	retired, _ := snapshot.RetiredByID(table.ID)
	return storage.Retention{
		Period: snapshot.HistoryRetention(table), Columns: snapshot.DroppedColumns(known),
		Defined: snapshot.Histories[table.ID].Oldest(table), Retired: retired.At,
	}, table.Version >= known.Version
}
