package disk

import (
	"fmt"
	"log/slog"
	"maps"
	"math"
	"os"
	"slices"

	"skein/internal/base/reserve"
	"skein/storage/internal/valuelog"
)

// Recover prepares a directory for Badger. It verifies every file before it changes any, because Badger panics on a
// corrupt table and truncates a log at the first corrupt entry.
//
// If the store was not closed, any subset of the unsynced pages may be missing, and a key may point to a value that was
// never written. Nothing tells a process crash from a failed volume, so Recover always truncates the logs to the
// checkpoint. If later versions have reached the tables, it also calls rollBack with the checkpoint's version. The store
// is marked clean only at the end, so a crash during recovery repeats the recovery.
func Recover(dir string, log *slog.Logger, rollBack func(version uint64) error) error {
	c, err := Inspect(dir)
	if err != nil {
		return err
	}
	if len(c.Damage) > 0 {
		return c.Damage[0]
	}
	if c.Interrupted() {
		log.Info("the store was not closed cleanly: rolling back to the last checkpoint", "directory", dir)
		if err := MarkReplaying(dir); err != nil {
			return err
		}
		// A checkpoint of release 0.5 may promise log entries after its version, and names a boot in which that release
		// would trust the files. This one does neither.
		// It names no flushed memtable log either, because the rollback may create a new one with that name.
		maps.DeleteFunc(c.checkpoint.Logs, func(name string, _ int64) bool { return isMemLog(name) })
		maps.Copy(c.checkpoint.Logs, c.logs)
		c.checkpoint.Running = false
		if err := WriteCheckpoint(dir, *c.checkpoint); err != nil {
			return err
		}
	}
	if err := valuelog.ResetStatistics(dir); err != nil {
		return err
	}
	if err := c.dropUnsynced(); err != nil {
		return err
	}
	if err := c.endValueLog(log); err != nil || !c.Interrupted() {
		return err
	}
	if c.flushed() > c.Version() {
		if err := rollBack(c.Version()); err != nil {
			return fmt.Errorf("taking back writes that were not synced: %w", err)
		}
	}
	return MarkClosed(dir)
}

// dropUnsynced removes the logs that the checkpoint does not need, and the tails of the memtable logs and the manifest.
func (c *Inspection) dropUnsynced() error {
	values := c.valueLogs()
	for _, name := range slices.Concat(c.files.MemLogs, c.files.ValueLogs) {
		var err error
		if _, kept := slices.BinarySearchFunc(values, name, compareFiles); kept && !isMemLog(name) {
			continue
		}
		if length, kept := c.logs[name]; kept {
			err = os.Truncate(c.path(name), length)
		} else {
			err = os.Remove(c.path(name))
		}
		if err != nil {
			return err
		}
	}
	if c.manifest.torn {
		return os.Truncate(c.path(manifestName), c.manifest.end)
	}
	return nil
}

// endValueLog truncates the checkpoint's value log to its synced length. If that file is damaged or gone, it adds an empty
// one. Badger would otherwise truncate the file at the damage, or give new values the addresses of lost ones.
func (c *Inspection) endValueLog(log *slog.Logger) error {
	name, length := c.synced().valueLog()
	if name == "" {
		return nil
	}
	end, err := scanLog(c.path(name), 0, math.MaxUint64)
	switch {
	case isGone(err):
	case err != nil:
		return err
	case end.offset >= length:
		return os.Truncate(c.path(name), max(length, logHead))
	default:
		log.Error("a value log is damaged", "directory", c.dir, "file", name, "byte", end.offset)
	}
	next := c.path(valuelog.FileName(FileNumber(name) + 1))
	return reserve.Write(next, reserve.Essential, logHead, func() error { return os.WriteFile(next, make([]byte, logHead), 0o644) })
}
