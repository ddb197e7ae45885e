package salvage

import (
	"context"
	"errors"
	"log/slog"

	"github.com/lni/dragonboat/v4/raftio"

	"skein/catalog"
	"skein/consensus/internal/metagroup"
	"skein/consensus/internal/recovery"
	"skein/internal/metastore/machine"
	"skein/storage"
)

// replayCatalog writes the catalog into a new store that has none, from a log that has all its commands. A start would replay
// that log too, but would meanwhile open the tablets with outdated definitions.
func (s *salvage) replayCatalog(ctx context.Context) error {
	state, applied := machine.NewState(), uint64(0)
	err := recovery.WithLogs(s.configure(s.id, s.newLogs()), func(db raftio.ILogDB) error {
		logs, err := db.ListNodeInfo()
		if err != nil {
			return err
		}
		return recovery.VisitCommitted(db, catalog.MetaGroupID, metagroup.StoredID(s.id.Node, logs), func(index uint64, entry []byte) error {
			command, err := machine.DecodeEntry(entry)
			if err == nil {
				_, err = state.Apply(command)
			}
			applied = index
			return errors.Join(err, context.Cause(ctx))
		})
	})
	if err != nil || applied == 0 {
		return err
	}
	s.metadata = state.Snapshot()
	var records []storage.Record
	keys, values := state.TakeDirty()
	for _, key := range keys {
		if value := values[key]; value != nil {
			records = append(records, storage.Record{Key: []byte(key), Value: value})
		}
	}
	store, err := storage.Open(storage.Options{Dir: s.newStore(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	return errors.Join(store.Records(catalog.MetaGroupID).Update(applied, records, nil), store.Close())
}
