package disk

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"skein/internal/base/reserve"
	"skein/internal/base/wire"
)

// Checkpoint records the last database version that is fully durable. Badger does
// not sync its writes, and its files reach the disk in any order. After a power
// failure, a table may therefore point to missing values. Recover rolls back to the
// checkpoint, and the Raft log replays the rest.
type Checkpoint struct {
	// Closed means that the store was shut down cleanly and all its files are durable.
	Closed bool `json:"closed"`
	// Version is the last durable version of an open store.
	Version uint64 `json:"version"`
	// Boot is the boot id under which the store was opened. A process crash within the
	// same boot loses no write. Boot is empty while an atomic batch is partly written,
	// which forces a rollback.
	Boot string `json:"boot"`
	// Logs maps each active log file to its durable length.
	Logs map[string]int64 `json:"logs"`
	// Manifest is the size of Badger's manifest.
	Manifest int64  `json:"manifest"`
	First    uint64 `json:"first"` // header of the manifest's first record; changes when Badger rewrites the file
}

// lost reports whether a store that was not closed may have lost writes after the checkpoint.
func (m *Checkpoint) lost(torn bool, boot string) bool { return torn || boot == "" || m.Boot != boot }

const (
	checkpointName   = "SYNCED"
	checkpointFormat = 1
)

// checkpointJSON is the content of the checkpoint file. Checksum is the CRC-32C of Mark, in hexadecimal.
type checkpointJSON struct {
	Format   int             `json:"format"`
	Mark     json.RawMessage `json:"mark"`
	Checksum string          `json:"checksum"`
}

// readCheckpoint returns a store's checkpoint, or nil if it has none.
func readCheckpoint(dir string) (*Checkpoint, error) {
	b, err := os.ReadFile(filepath.Join(dir, checkpointName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var file checkpointJSON
	if err := json.Unmarshal(b, &file); err != nil {
		return nil, damagedFile(dir, checkpointName, err)
	}
	if file.Format != checkpointFormat {
		return nil, damagedFile(dir, checkpointName, fmt.Errorf("format %d, this release reads %d", file.Format, checkpointFormat))
	}
	if file.Checksum != checkpointSum(file.Mark) {
		return nil, damagedFile(dir, checkpointName, wire.ErrChecksum)
	}
	m := new(Checkpoint)
	if err := json.Unmarshal(file.Mark, m); err != nil {
		return nil, damagedFile(dir, checkpointName, err)
	}
	return m, nil
}

func checkpointSum(b []byte) string { return fmt.Sprintf("%08x", crc32.Checksum(b, wire.Castagnoli)) }

// WriteCheckpoint replaces the checkpoint atomically and durably.
func WriteCheckpoint(dir string, m Checkpoint) error {
	mark, err := json.Marshal(m)
	if err != nil {
		return err
	}
	b, err := json.Marshal(checkpointJSON{Format: checkpointFormat, Mark: mark, Checksum: checkpointSum(mark)})
	if err != nil {
		return err
	}
	path := filepath.Join(dir, checkpointName)
	if err := reserve.Write(path, reserve.Essential, int64(len(b)), func() error { return replaceFile(path, b) }); err != nil {
		return err
	}
	return syncPath(dir)
}

func replaceFile(path string, data []byte) error {
	f, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// syncPath makes a file or directory durable, including writes through other descriptors and memory maps. A missing
// file is not an error.
func syncPath(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// syncAll makes all files of a store durable.
func syncAll(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !e.Type().IsRegular() {
			continue
		}
		if err := syncPath(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return syncPath(dir)
}

// SyncLogs syncs the log files that grew since the previous checkpoint, whose Logs
// are given in before. It returns the next checkpoint without Version and Boot.
func SyncLogs(dir string, before map[string]int64) (Checkpoint, error) {
	files, err := List(dir)
	if err != nil {
		return Checkpoint{}, err
	}
	ends, values, err := growingLogs(dir, files, before)
	if err != nil {
		return Checkpoint{}, err
	}
	size, first, err := manifestHead(dir)
	if err != nil {
		return Checkpoint{}, err
	}
	for _, names := range [][]string{values, files.MemLogs} {
		for _, name := range names {
			if err := syncPath(filepath.Join(dir, name)); err != nil {
				return Checkpoint{}, err
			}
		}
	}
	if err := syncPath(dir); err != nil {
		return Checkpoint{}, err
	}
	return Checkpoint{Logs: ends, Manifest: size, First: first}, nil
}

// growingLogs returns the end offsets of the memtable logs and the last value log, scanning from the offsets in before.
// It also returns the value logs that may have grown since.
func growingLogs(dir string, files Files, before map[string]int64) (ends map[string]int64, grown []string, err error) {
	ends = make(map[string]int64, len(files.MemLogs)+1)
	scan := func(name string) error {
		end, err := scanLog(filepath.Join(dir, name), before[name])
		if isGone(err) {
			return nil // flushed meanwhile
		}
		ends[name] = end.offset
		return err
	}
	for _, name := range files.MemLogs {
		if err := scan(name); err != nil {
			return nil, nil, err
		}
	}
	first := uint32(0)
	for name := range before {
		if strings.HasSuffix(name, valueSuffix) {
			first = max(first, FileNumber(name))
		}
	}
	for _, name := range files.ValueLogs {
		if FileNumber(name) >= first {
			grown = append(grown, name)
		}
	}
	if n := len(files.ValueLogs); n > 0 {
		if err := scan(files.ValueLogs[n-1]); err != nil {
			return nil, nil, err
		}
	}
	return ends, grown, nil
}

// MarkClosed syncs all files of a closed database and records a clean shutdown.
func MarkClosed(dir string) error {
	if err := syncAll(dir); err != nil {
		return err
	}
	files, err := List(dir)
	if err != nil {
		return err
	}
	ends, _, err := growingLogs(dir, files, nil)
	if err != nil {
		return err
	}
	size, first, err := manifestHead(dir)
	if err != nil {
		return err
	}
	return WriteCheckpoint(dir, Checkpoint{Closed: true, Logs: ends, Manifest: size, First: first})
}
