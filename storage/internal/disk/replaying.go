package disk

import (
	"errors"
	"os"
	"path/filepath"

	"skein/internal/base/reserve"
)

// replayingName is an empty file that exists from a rollback until the Raft logs are replayed. Meanwhile the store lacks
// acknowledged writes even if it is closed cleanly, and its tablets are at different moments.
const replayingName = "REPLAYING"

// MarkReplaying records durably that a store is behind its Raft logs.
func MarkReplaying(dir string) error {
	path := filepath.Join(dir, replayingName)
	create := func() error { return os.WriteFile(path, nil, 0o600) }
	return errors.Join(reserve.Write(path, reserve.Essential, 4<<10, create), syncPath(dir))
}

// Replaying reports whether a store may be behind its Raft logs.
func Replaying(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, replayingName))
	return !isGone(err)
}

// EndReplaying removes the record of MarkReplaying.
func EndReplaying(dir string) error { return os.RemoveAll(filepath.Join(dir, replayingName)) }
