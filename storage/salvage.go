package storage

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"skein/catalog"
	"skein/sqlstate"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
)

// LocalGroup is the record group for what a node can do without, such as the position of its scrubber.
const LocalGroup = math.MaxUint64

// SalvageOptions configure Salvage.
type SalvageOptions struct {
	// Latest also keeps the writes after the checkpoint, as far as they are whole. The store may then be ahead of the Raft
	// logs, so this is for a caller that discards those.
	Latest bool
	// Replay says that the caller replays the Raft logs onto the new store. A damaged catalog is then left out like a
	// damaged tablet, and the store counts as Replaying.
	Replay bool
}

// SalvageReport says what Salvage has kept.
type SalvageReport struct {
	// Losses has a sentence for each damaged file and each loss. It is empty for an intact store.
	Losses []string
	// Complete is set if the store was closed cleanly, and the new one has all of it.
	Complete bool
	// LastCommit is the greatest commit timestamp that was read, or 0.
	LastCommit uint64
	// Older is set if the new store is older than the checkpoint, so that the Raft logs may not reach back to it.
	Older bool
	// Lost lists the tablets that were left out, in ascending order. It cannot list those of which no key remains: see Whole.
	Lost []catalog.TabletID
	// TabletApplied and GroupApplied are the applied indexes in the new store.
	TabletApplied map[catalog.TabletID]uint64
	GroupApplied  map[uint64]uint64

	gaps kv.Gaps
}

// Whole reports whether the new store has all that a tablet held at the salvaged version. Otherwise it has nothing of
// the tablet, and the caller must replay the tablet's log from its first entry, or call MarkLost.
func (r SalvageReport) Whole(id catalog.TabletID) bool {
	_, lost := slices.BinarySearch(r.Lost, id)
	return !lost && !r.gaps.Touch(kv.TabletSpace, uint64(id))
}

// Salvage copies what is intact in a stopped node's store into a new folder, and leaves the original unchanged. The copy
// is the state at one moment: that of the checkpoint, or the last earlier one that the files hold. It lacks the
// tablets that are damaged. Salvage fails with XX001 if it needs the catalog and that is damaged.
// After a failure, into does not exist.
func Salvage(ctx context.Context, from, into string, opts SalvageOptions) (SalvageReport, error) {
	if err := os.Mkdir(into, 0o700); err != nil {
		return SalvageReport{}, disk.WrapError(err, "creating the folder of the salvaged store")
	}
	var report SalvageReport
	if err := report.salvage(ctx, from, into, opts); err != nil {
		return SalvageReport{}, disk.WrapError(errors.Join(err, os.RemoveAll(into)), "salvaging the store in %s", from)
	}
	if opts.Replay {
		return report, disk.MarkReplaying(into)
	}
	return report, nil
}

func (r *SalvageReport) salvage(ctx context.Context, from, into string, opts SalvageOptions) (err error) {
	if files, err := disk.List(from); errors.Is(err, os.ErrNotExist) || (err == nil && files.Empty()) {
		if opts.Replay {
			return nil
		}
		return r.catalogLost("The store's files are missing.")
	}
	lock, err := disk.LockShared(from)
	if err != nil {
		return err
	}
	if lock != nil {
		defer func() { err = errors.Join(err, lock.Unlock()) }()
	}
	found, err := disk.Inspect(from)
	if err != nil {
		return err
	}
	view := filepath.Join(into, "view")
	if err := os.Mkdir(view, 0o700); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(view)) }()
	remains, err := found.Salvage(ctx, view, opts.Latest)
	if err != nil {
		return err
	}
	r.Losses, r.Older = remains.Findings, remains.Older
	if r.Older {
		r.Losses = append(r.Losses, "The store goes back to a moment before its last checkpoint. Only the Raft logs can have the later writes.")
	}
	c := &checker{report: new(CheckReport), skipIndexes: true}
	if err := c.open(view); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	var version uint64
	version, r.gaps, err = c.store.db.Consistent(ctx, remains)
	if err != nil {
		return err
	}
	spaces := c.begin(version)
	lacksCatalog := r.gaps.TouchBelow(kv.RecordSpace, LocalGroup) && !opts.Replay
	if lacksCatalog || len(c.report.Problems) > 0 {
		return r.catalogLost(c.report.Problems...)
	}
	r.TabletApplied, r.GroupApplied = c.report.TabletApplied, c.report.GroupApplied
	return withDatabase(into, func(db *kv.DB) error {
		for _, sp := range spaces {
			if err := errors.Join(ctx.Err(), r.copySpace(ctx, c, sp, db, opts)); err != nil {
				return err
			}
		}
		wasClosed := remains.AtCheckpoint && !found.Interrupted() && !disk.Replaying(from)
		r.Complete, r.LastCommit = wasClosed && len(r.Lost) == 0 && !r.gaps.TouchBelow(kv.TabletSpace, math.MaxUint64), c.lastCommit
		return nil
	})
}

// copySpace copies a space if it is whole.
func (r *SalvageReport) copySpace(ctx context.Context, c *checker, sp *kv.Space, into *kv.DB, opts SalvageOptions) error {
	if sp.Kind() == kv.RecordSpace && sp.ID() == LocalGroup {
		return nil // Its findings are about the damaged files.
	}
	reason := "some of its keys were in a damaged file"
	if r.gaps.Spare(c.txn, sp) {
		c.report.Problems = nil
		needed := c.space(sp)
		if len(c.report.Problems) == 0 {
			return into.CopySpace(ctx, c.txn, sp, needed)
		}
		reason = "some of its data is missing or fails its checksum"
	}
	if sp.Kind() == kv.RecordSpace && opts.Replay {
		delete(r.GroupApplied, sp.ID())
		return nil
	}
	if sp.Kind() == kv.RecordSpace {
		return r.catalogLost(c.report.Problems...)
	}
	id := catalog.TabletID(sp.ID())
	delete(r.TabletApplied, id)
	r.Lost = append(r.Lost, id)
	r.Losses = append(r.Losses, fmt.Sprintf("The store's copy of tablet %d is left out, because %s.", id, reason))
	return nil
}

func (r *SalvageReport) catalogLost(reasons ...string) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the catalog cannot be saved, so restore a backup: %s",
		strings.Join(slices.Concat(r.Losses, reasons), " "))
}

// withDatabase opens a store's database without the store's background work, calls use, and closes it.
func withDatabase(dir string, use func(*kv.DB) error) error {
	opts := Options{Dir: dir}.withDefaults()
	db, err := kv.Open(opts.database())
	if err != nil {
		return err
	}
	return errors.Join(use(db), db.Close())
}

// lostMark takes the place of the counters of a lost tablet. No release can decode it, so none takes the tablet for an
// empty one.
const lostMark = "\x00"

var errLost = errors.New("its rows were lost when the data directory was salvaged")

// MarkLost changes a stopped node's store so that OpenTablet fails with XX001 for some tablets, until they are dropped.
func MarkLost(dir string, ids []catalog.TabletID) error {
	err := withDatabase(dir, func(db *kv.DB) error {
		batch := db.NewBulkBatch()
		defer batch.Discard()
		for _, id := range ids {
			sp, err := db.OpenSpace(kv.TabletSpace, uint64(id))
			if err != nil {
				return err
			}
			if err := batch.Set(sp.Key([]byte{keyApplied}), []byte(lostMark)); err != nil {
				return err
			}
		}
		return batch.Commit()
	})
	return disk.WrapError(err, "marking lost tablets in %s", dir)
}
