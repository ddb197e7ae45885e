package consensus

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"skein/catalog"
	"skein/consensus/internal/raftdir"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
)

const (
	// tombstoneLife lets the snapshots that were arriving at a replica's removal run into its tombstone.
	tombstoneLife = 30 * time.Second
	// tombstoneSweepEvery is the pause between two sweeps.
	tombstoneSweepEvery = 15 * time.Second
)

// tombstoneSweeper deletes the tombstones of tablets that no longer exist. Each dropped table, and each split or merge,
// would otherwise leave a folder for good.
//
// A tombstone keeps stale metadata from starting a removed replica again, without its log. So it stays until the stored
// metadata lacks its tablet, whose id is never used again.
type tombstoneSweeper struct {
	host *Host
	meta *Meta
	// settled is the last metadata version at which nothing was left to do. An idle node thus reads no folder.
	settled uint64
}

func (s *tombstoneSweeper) run(ctx context.Context) {
	if s.host.logs.shared == nil { // The simulation has no folders.
		return
	}
	for {
		if err := s.sweep(ctx, time.Now()); err != nil && ctx.Err() == nil {
			s.host.log.Warn("deleting the folders of removed replicas failed", "error", err)
		}
		if !syncutil.Sleep(ctx, tombstoneSweepEvery) {
			return
		}
	}
}

func (s *tombstoneSweeper) sweep(ctx context.Context, now time.Time) error {
	snapshot := s.meta.Local()
	if snapshot.Version == s.settled {
		return nil
	}
	tombstones, removing, err := s.list(snapshot)
	if err != nil {
		return err
	}
	if len(tombstones) == 0 {
		if !removing {
			s.settled = snapshot.Version
		}
		return nil
	}
	if err := s.host.cfg.Store.Sync(); err != nil { // No crash may bring back older metadata than snapshot.
		return err
	}
	for _, tombstone := range tombstones {
		if ctx.Err() != nil || now.Sub(tombstone.Written) < tombstoneLife {
			continue
		}
		if err := os.RemoveAll(tombstone.Dir); err != nil {
			return err
		}
	}
	return nil
}

// list returns the tombstones of the tablets that a snapshot lacks, and whether the reconciler has yet to add some.
func (s *tombstoneSweeper) list(snapshot *metastore.MetaSnapshot) (_ []raftdir.Tombstone, removing bool, _ error) {
	transient := transientTablets(snapshot)
	gone := func(group uint64) bool {
		_, isTransient := transient[catalog.TabletID(group)]
		return group != catalog.MetaGroupID && !isTransient && snapshot.TableOf(catalog.TabletID(group)) == nil
	}
	for id := range s.host.replicas.stored() {
		removing = removing || gone(uint64(id))
	}
	tombstones, err := raftdir.Tombstones(filepath.Dir(string(s.host.logs.store(0))), gone)
	return tombstones, removing, err
}
