package salvage

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"skein/catalog"
	"skein/consensus/internal/datadir"
	"skein/consensus/internal/generation"
	"skein/consensus/internal/groupcommit"
	"skein/consensus/internal/logcheck"
	"skein/consensus/internal/raftdir"
	"skein/storage"
)

// keepLogs tries the salvage that replays the logs. It gives up if they are damaged, or do not reach back to rows that the
// store still has.
func (s *salvage) keepLogs(ctx context.Context) (kept bool, _ error) {
	logs, err := s.copyLogs(ctx)
	if logs == nil {
		return false, err
	}
	if err := s.saveStore(ctx, storage.SalvageOptions{Replay: true}); err != nil {
		return false, err
	}
	applied := s.applied()
	if logs.Covers(applied) != nil {
		return false, nil
	}
	for _, group := range logs.Unreplayable(applied) {
		if group == catalog.MetaGroupID || applied[group] > 0 {
			return false, nil
		}
		s.lost = append(s.lost, catalog.TabletID(group))
	}
	if applied[catalog.MetaGroupID] == 0 {
		return true, s.replayCatalog(ctx)
	}
	return true, nil
}

// copyLogs copies the Raft directory without the damaged files that hold no entries. It returns nil if damage remains.
func (s *salvage) copyLogs(ctx context.Context) (*logcheck.Logs, error) {
	from := filepath.Join(s.from, "raft")
	if _, err := os.Stat(from); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err := os.CopyFS(s.newLogs(), os.DirFS(from)); errors.Is(err, syscall.EIO) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for { // Each round drops a file.
		logs, err := logcheck.Inspect(ctx, s.into, s.configure(s.id, "").DeploymentID)
		if err == nil {
			_, err = logs.VerifyRemaining(ctx)
		}
		if err != nil {
			return nil, err
		}
		if len(logs.Damages) == 0 {
			return logs, nil
		}
		if dropped, err := s.drop(logs.Damages[0].Path); !dropped || err != nil {
			return nil, err
		}
	}
}

// drop gives up a damaged file if the next start can write it again.
func (s *salvage) drop(path string) (dropped bool, _ error) {
	switch name := filepath.Base(path); {
	case name == raftdir.StatusFile, name == raftdir.IDFile, name == logcheck.UnfinishedFlag, strings.HasPrefix(name, raftdir.OptionsPrefix):
		return true, os.Remove(path)
	case name == groupcommit.SyncRecordName:
		s.unverified = true
		return true, raftdir.ReplaceFile(path, new(groupcommit.SyncRecord).Encode(nil))
	case name == generation.FileName:
		s.generationsLost = true
		spare := datadir.ReadSpare(s.into)
		spare.Generations = false
		return true, errors.Join(os.RemoveAll(path), datadir.WriteSpare(s.into, spare))
	}
	return false, nil
}
