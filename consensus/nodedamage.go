package consensus

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/consensus/internal/generation"
	"skein/consensus/internal/logcheck"
	"skein/consensus/internal/raftdir"
	"skein/consensus/internal/syncutil"
	"skein/consensus/internal/transport"
	"skein/internal/base/compat"
	"skein/sqlstate"
	"skein/storage"
)

// ErrDamaged says that a file of the data directory has lost something that was synced. StartNode fails with it before any
// replica runs, because the node may lack votes and writes that it has acknowledged. The error has SQLSTATE XX001.
var ErrDamaged = raftdir.ErrDamaged

// inspectLogs verifies the Raft directory. It runs before anything is opened, so that a salvage finds the files as they were.
func (n *Node) inspectLogs(ctx context.Context) (*logcheck.Logs, error) {
	if err := datadir.CheckStarted(n.cfg.DataDir, datadir.StartedParts...); err != nil {
		return nil, err
	}
	host := n.hostConfig()
	if !datadir.Marked(n.cfg.DataDir) {
		if err := raftdir.RemoveTornFlags(host.DataDir); err != nil {
			return nil, err
		}
	}
	logs, err := logcheck.Inspect(ctx, n.cfg.DataDir, transport.DeploymentID(host.space()))
	if err != nil {
		return nil, err
	}
	if logs.Err() != nil || !logs.Unverified() {
		return logs, logs.Err()
	}
	// Opening the store rolls it back, although it may have the only copy of what these logs have lost.
	store, err := storage.Summarize(n.storeDir(), catalog.MetaGroupID, func(_, _ []byte) error { return nil })
	if err != nil {
		n.log.Info("the store is compared with the Raft logs only after its recovery", "reason", err)
		return logs, nil
	}
	return logs, logs.Compare(logcheck.AppliedIn(store))
}

func (n *Node) storeDir() string { return filepath.Join(n.cfg.DataDir, "store") }

// endReplay tells the store when its replicas have applied their logs after a crash, which a salvage must know.
func (n *Node) endReplay(ctx context.Context) {
	if !storage.Replaying(n.storeDir()) || n.WaitReady(ctx) != nil {
		return
	}
	for _, r := range n.host.replicas.all() {
		// A replica goes to sleep only with its log applied, and one with peers can lag at any time.
		replays := func() bool {
			return r.singleReplica.Load() && !r.quiescence.quiesced.Load() && !syncutil.IsClosed(r.closed)
		}
		for replays() && r.readIndex(ctx) != nil {
			if !syncutil.Sleep(ctx, rebuildPause) {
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
func (n *Node) compareStore(logs *logcheck.Logs) error {
	tablets, _, err := n.store.AppliedIndexes()
	if err != nil {
		return err
	}
	return logs.Compare(logcheck.AppliedOf(n.store.Records(catalog.MetaGroupID).Applied(), tablets))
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

// spareKeeper keeps the datadir.Spare current. One goroutine uses it at a time.
type spareKeeper struct{ written datadir.Spare }

func (k *spareKeeper) update(n *Node) {
	if k == nil {
		return
	}
	spare := datadir.Spare{Identity: n.identity, Version: *n.noted.Load()}
	spare.Generations = n.guard != nil && (k.written.Generations || generation.Exists(n.cfg.DataDir))
	for _, node := range n.meta.Local().InUse() {
		if node.ID != n.identity.Node {
			spare.Peers = append(spare.Peers, node.FlightAddress)
		}
	}
	if reflect.DeepEqual(spare, k.written) {
		return
	}
	if err := datadir.WriteSpare(n.cfg.DataDir, spare); err != nil {
		n.log.Warn("writing the spare copy of the node's identity failed, will retry", "error", err)
		return
	}
	k.written = spare
}

// StoredPeers returns the Flight addresses of a stopped node's peers. See [datadir.Peers].
func StoredPeers(dir string, id Identity) []string { return datadir.Peers(dir, id) }

// CheckReplaceable returns an error if a stopped node cannot be replaced in its directory, however long it waits.
func CheckReplaceable(dir string, inSet bool) error {
	gate := compat.SyncRecords
	if inSet {
		gate = compat.ManagedWorkers
	}
	noted, err := datadir.ReadVersion(dir)
	if err != nil {
		return err
	}
	// A version becomes active only after every directory has recorded it as required.
	if latest := (compat.Cluster{Active: noted.Required}); !latest.Open(gate) {
		return errors.New("the cluster's upgrade is not finalized; replace the worker as one whose volume is lost")
	}
	return datadir.CheckReplaceable(dir)
}

// Replace assigns the directory of a damaged node to the new node that takes its place. It returns the folder that keeps
// the damaged files until the new node has rebuilt all replicas.
func (r JoinReply) Replace(dir string, damaged Identity) (kept string, _ error) {
	return datadir.ReplaceNode(dir, damaged, r.Provision)
}

// rebuildPause is the time between two checks whether a rebuild is complete.
const rebuildPause = 500 * time.Millisecond

// deleteDamagedFiles deletes the files of the nodes that this one replaces, once no tablet lists a replica of those nodes.
func (n *Node) deleteDamagedFiles(ctx context.Context) {
	folders := datadir.DamagedFolders(n.cfg.DataDir)
	for len(folders) > 0 && syncutil.Sleep(ctx, rebuildPause) {
		if n.CatchingUp() != nil || n.Settled() != nil || n.predecessorsHoldReplicas() {
			continue
		}
		for _, folder := range folders {
			if err := os.RemoveAll(folder); err != nil {
				n.log.Warn("the damaged files are no longer needed, but deleting them failed", "folder", folder, "error", err)
			} else {
				n.log.Info("all replicas are rebuilt: deleted the damaged files", "folder", folder)
			}
		}
		return
	}
}

// predecessorsHoldReplicas also counts the tablets without a majority, for which Settled does not wait.
func (n *Node) predecessorsHoldReplicas() bool {
	snapshot := n.meta.Local()
	return slices.ContainsFunc(snapshot.Nodes, func(former NodeInfo) bool {
		if !n.replaces(former) {
			return false
		}
		_, all := toRebuild(snapshot, former.ID)
		return all > 0
	})
}
