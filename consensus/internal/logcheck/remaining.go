package logcheck

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"skein/consensus/internal/raftdir"
)

// VerifyRemaining checks the files that Inspect skips to keep a start short. It adds to Damages what would stop a start, and
// returns the damaged files that no start needs.
func (l *Logs) VerifyRemaining(ctx context.Context) (unneeded []*raftdir.Damage, _ error) {
	for _, s := range l.stores {
		if old, ok := s.dir.Unconverted(); ok {
			l.note(classify(string(old), old.VerifyUnconverted()))
		}
	}
	err := filepath.WalkDir(l.dir+"/", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil || ctx.Err() != nil:
			return errors.Join(err, ctx.Err())
		case entry.IsDir() && isTemporary(path):
			return fs.SkipDir
		case slices.ContainsFunc(l.Damages, func(d *raftdir.Damage) bool { return d.Path == path }):
		case entry.Name() == UnfinishedFlag:
			l.note(raftdir.VerifyFlagFile(path))
		case entry.Name() == "snapshot.metadata" || entry.Name() == raftdir.TombstoneFile:
			err = raftdir.VerifyFlagFile(path)
		case filepath.Ext(path) == ".gbsnap":
			_, err = verifySnapshotFile(ctx, path)
		}
		if damage, ok := errors.AsType[*raftdir.Damage](err); ok {
			unneeded, err = append(unneeded, damage), nil
		}
		return err
	})
	return unneeded, errors.Join(err, l.failure)
}
