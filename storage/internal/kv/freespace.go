package kv

import (
	"time"

	"skein/internal/base/reserve"
	"skein/storage/internal/disk"
)

// smallVolume is the size below which the thresholds of free space shrink with the volume.
const smallVolume = 512 << 20

// CheckSpace returns error 53100 unless Options.ReserveBytes plus bytes are free on the volume.
func (db *DB) CheckSpace(bytes int64) error {
	if db.opts.ReserveBytes < 0 {
		return nil
	}
	if seen := db.ampleAt.Load(); seen != nil && bytes == 0 && time.Since(*seen) < ampleFor {
		return nil
	}
	free, size, err := db.Volume()
	if err != nil {
		return disk.WrapError(err, "looking up the free space of %s", db.opts.Dir)
	}
	need := Threshold(db.opts.ReserveBytes+bytes, size)
	if free < uint64(need) {
		return db.reserve.Shortage(db.opts.Dir, int64(free), need)
	}
	if free > uint64(need)+ampleBytes && db.opts.Volume == nil {
		db.ampleAt.Store(new(time.Now()))
	}
	return nil
}

// A volume with ampleBytes to spare is not measured again for ampleFor, because each small write would ask three times.
const ampleBytes, ampleFor = 1 << 30, 20 * time.Millisecond

// Threshold scales the bytes that must be free to a volume's size, which is 0 if unknown.
func Threshold(bytes, volume int64) int64 {
	if volume == 0 || volume >= smallVolume {
		return bytes
	}
	return int64(float64(bytes) * float64(volume) / smallVolume)
}

// AdmitRows decides whether to apply committed log entries with the given bytes of rows. On a full disk it admits up to
// the size of the reserve, which covers the entries in flight. Beyond that it returns error 53100.
func (db *DB) AdmitRows(bytes int64) error {
	err := db.CheckSpace(0)
	switch {
	case err == nil:
		db.overdraft.Store(0)
	case db.MayOverdraw(bytes):
		db.overdraft.Add(bytes)
		return nil
	}
	return err
}

// MayOverdraw reports whether AdmitRows would admit the bytes although CheckSpace fails.
func (db *DB) MayOverdraw(bytes int64) bool {
	return db.overdraft.Load()+bytes <= db.reserve.Size() && db.reserve.Covers(db.opts.Dir, reserve.Rows, bytes)
}

// AdmitRewrite returns error 53100 if a compaction has no room to write the bytes. It may use part of the reserve,
// because only compaction can free deleted rows on a full disk.
func (db *DB) AdmitRewrite(bytes int64) error { return db.admit(reserve.Deferrable, bytes) }

func (db *DB) admit(p reserve.Priority, bytes int64) error {
	err := db.CheckSpace(bytes)
	if err != nil && db.reserve.Size() > 0 && db.reserve.Covers(db.opts.Dir, p, bytes) {
		return nil
	}
	return err
}

// Stalled returns error 53100 while the disk is so full that essential writes wait.
func (db *DB) Stalled() error { return db.reserve.Stalled() }
