package consensus

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"skein/consensus/internal/datadir"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/compat"
)

// CheckReplaceable returns an error if a stopped node cannot be replaced in its directory, however long it waits.
func CheckReplaceable(dir string, inSet bool) error {
	gate := compat.NodeAliases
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
func deleteDamagedFiles(ctx context.Context, n *Node) {
	folders := datadir.DamagedFolders(n.cfg.DataDir)
	for len(folders) > 0 && syncutil.Sleep(ctx, rebuildPause) {
		if n.CatchingUp() != nil || n.Settled() != nil || positionOf(n).predecessorsHoldReplicas(n.meta.Local()) {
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
func (p workerPosition) predecessorsHoldReplicas(snapshot *MetaSnapshot) bool {
	return slices.ContainsFunc(snapshot.Nodes, func(former NodeInfo) bool {
		if !p.replaces(former) {
			return false
		}
		_, all := toRebuild(snapshot, former.ID)
		return all > 0
	})
}
