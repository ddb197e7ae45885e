package consensus

import (
	"context"
	"errors"
	"path/filepath"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/consensus/internal/logcheck"
	"skein/consensus/internal/raftdir"
	"skein/consensus/internal/syncutil"
	"skein/consensus/internal/transport"
	"skein/sqlstate"
	"skein/storage"
)

// ErrDamaged says that a file of the data directory has lost something that was synced. StartNode fails with it before any
// replica runs, because the node may lack votes and writes that it has acknowledged. The error has SQLSTATE XX001.
var ErrDamaged = raftdir.ErrDamaged

// inspectLogs verifies the Raft directory. It runs before anything is opened, so that a salvage finds the files as they were.
func inspectLogs(ctx context.Context, dir string, host Config) (*logcheck.Logs, error) {
	if err := datadir.CheckStarted(dir, datadir.StartedParts...); err != nil {
		return nil, err
	}
	started := datadir.Marked(dir)
	if !started {
		if err := raftdir.RemoveTornFlags(host.DataDir); err != nil {
			return nil, err
		}
	}
	logs, err := logcheck.Inspect(ctx, dir, transport.DeploymentID(host.space()))
	if err != nil {
		return nil, err
	}
	if logs.Err() != nil || !started || !logs.Unverified() {
		return logs, logs.Err()
	}
	// Opening the store rolls it back, although it may have the only copy of what these logs have lost.
	store, err := storage.Summarize(storeIn(dir), catalog.MetaGroupID, func(_, _ []byte) error { return nil })
	if err != nil {
		host.Logger.Info("the store is compared with the Raft logs only after its recovery", "reason", err)
		return logs, nil
	}
	return logs, logs.Compare(logcheck.AppliedIn(store))
}

func storeIn(dir string) string { return filepath.Join(dir, "store") }

// endReplay tells the store when its replicas have applied their logs after a crash, which a salvage must know.
func endReplay(ctx context.Context, n *Node) {
	if !storage.Replaying(storeIn(n.cfg.DataDir)) || n.WaitReady(ctx) != nil {
		return
	}
	for _, r := range n.host.replicas.all() {
		// A replica goes to sleep only with its log applied, and one with peers can lag at any time.
		replays := func() bool {
			return r.singleReplica.Load() && !r.quiescence.quiesced.Load() && !syncutil.IsClosed(r.closed)
		}
		for replays() && r.readIndex(ctx) != nil {
			if !syncutil.Sleep(ctx, registerPause) {
				return
			}
		}
		if r.err() != nil {
			return
		}
	}
	if err := n.store.EndReplay(); err != nil {
		n.log.Warn("recording the end of the replay failed", "error", err)
	}
}

// compareStore checks the open store against the logs.
func compareStore(store *storage.Store, logs *logcheck.Logs) error {
	tablets, _, err := store.AppliedIndexes()
	if err != nil {
		return err
	}
	return logs.Compare(logcheck.AppliedOf(store.Records(catalog.MetaGroupID).Applied(), tablets))
}

// nameDamage gives one form to the errors with which the layers report corruption during a start.
func nameDamage(err error) error {
	if errors.Is(err, ErrDamaged) {
		return sqlstate.New(sqlstate.DataCorrupted, "%w", err)
	}
	if known, ok := errors.AsType[*sqlstate.Error](err); ok && known.Code == sqlstate.DataCorrupted {
		return sqlstate.New(sqlstate.DataCorrupted, "%w: %s", ErrDamaged, known.Message)
	}
	return err
}
