package salvage

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/consensus/internal/logcheck"
	"skein/consensus/internal/raftdir"
	"skein/consensus/internal/recovery"
	"skein/sqlstate"
	"skein/storage"
)

// Report is the outcome of Check.
type Report struct {
	// Store is nil if the store is missing.
	Store *storage.CheckReport
	// Problems describes each damage, also those of the store.
	Problems []string
	// Unneeded describes the damaged files that no start reads.
	Unneeded []string
}

// Check verifies every file of a stopped node's data directory, and changes nothing. It finds all damage that a start
// would. If the node runs, the error has SQLSTATE 55006 or wraps datadir.ErrDirectoryInUse.
func Check(ctx context.Context, dir string, configure recovery.RaftConfig) (_ *Report, err error) {
	lock, err := datadir.ShareExisting(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return check(ctx, dir, configure)
	}
	if errors.Is(err, datadir.ErrDirectoryInUse) {
		// Scripts know the store's message, so that one is preferred.
		if _, locked := storage.Check(filepath.Join(dir, "store")); sqlstate.CodeOf(locked) == sqlstate.ObjectInUse {
			return nil, locked
		}
	}
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, lock.Release()) }()
	return check(ctx, dir, configure)
}

func check(ctx context.Context, dir string, configure recovery.RaftConfig) (*Report, error) {
	if datadir.Replacing(dir) {
		return nil, errors.New("a salvage or a replacement of the node was interrupted; start the node, which completes it")
	}
	r := &Report{}
	id, identityErr := datadir.ReadIdentity(dir)
	if identityErr != nil && !errors.Is(identityErr, datadir.ErrForeignDirectory) {
		return nil, identityErr
	}
	r.add(identityErr)
	for _, path := range datadir.Restorable(dir) {
		r.add(raftdir.Damaged(path, "it is unreadable or missing; the next start restores it from its spare copy"))
	}
	if err := datadir.VerifySpare(dir); err != nil {
		r.Unneeded = append(r.Unneeded, err.Error())
	}
	_, err := recovery.Pending(dir)
	r.add(err)
	incomplete := datadir.CheckStarted(dir, datadir.StartedParts...)
	r.add(incomplete)
	r.Store, err = storage.Check(filepath.Join(dir, "store"))
	if err == nil {
		r.Problems = append(r.Problems, r.Store.Problems...)
	} else if incomplete == nil {
		return nil, err
	}
	if identityErr != nil { // The path of the logs depends on the identity.
		return r, nil
	}
	return r, r.checkLogs(ctx, dir, configure(id, "").DeploymentID)
}

func (r *Report) checkLogs(ctx context.Context, dir string, deployment uint64) error {
	logs, err := logcheck.Inspect(ctx, dir, deployment)
	if err != nil {
		return err
	}
	unneeded, err := logs.VerifyRemaining(ctx)
	if err != nil {
		return err
	}
	for _, damage := range unneeded {
		r.Unneeded = append(r.Unneeded, damage.Error())
	}
	for _, damage := range logs.Damages {
		r.add(damage)
	}
	storeOpens := r.Store != nil && r.Store.TabletApplied != nil
	if storeOpens && logs.Err() == nil {
		r.add(logs.Compare(logcheck.AppliedOf(r.Store.GroupApplied[catalog.MetaGroupID], r.Store.TabletApplied)))
	}
	return nil
}

func (r *Report) add(problem error) {
	if problem != nil {
		r.Problems = append(r.Problems, problem.Error())
	}
}
