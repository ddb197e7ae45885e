package disk

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/table"

	"skein/storage/internal/valuelog"
)

// Recover prepares a directory for Badger. It verifies every file first, because Badger panics on a corrupt table and
// truncates a log at the first corrupt entry.
//
// A process crash loses no write, because the kernel still has the pages. After a reboot or a torn log, any subset of
// the unsynced pages may be missing, and a key may point to a value that was never written. Recover then truncates the
// logs and calls rollBack with the checkpoint's version, as it does after an interrupted atomic batch. The store is
// marked clean only at the end, so a crash during recovery repeats the recovery.
func Recover(dir, boot string, log *slog.Logger, rollBack func(version uint64) error) error {
	checkpoint, err := readCheckpoint(dir)
	if err != nil {
		return err
	}
	torn, err := verifyFiles(dir, checkpoint)
	if err != nil {
		return err
	}
	if err := dropEmpty(dir); err != nil {
		return err
	}
	if err := valuelog.ResetStatistics(dir); err != nil {
		return err
	}
	if err := guardValues(dir, log, checkpoint); err != nil {
		return err
	}
	if checkpoint == nil || checkpoint.Closed {
		return nil
	}
	lost := checkpoint.lost(torn, boot)
	if lost {
		// Record the need to roll back first. Trimming removes the torn tail, which may be the only evidence.
		checkpoint.Boot = ""
		if err := WriteCheckpoint(dir, *checkpoint); err != nil {
			return err
		}
	}
	if err := trimLogs(dir); err != nil {
		return err
	}
	if lost {
		log.Info("the store was not closed cleanly: rolling back to the last checkpoint", "directory", dir)
		if err := truncateLogs(dir, checkpoint); err != nil {
			return err
		}
		if err := rollBack(checkpoint.Version); err != nil {
			return fmt.Errorf("taking back writes that were not synced: %w", err)
		}
	}
	return MarkClosed(dir)
}

// verifyFiles checks the files of a store that is not open. Logs may be torn
// where they were not durable.
func verifyFiles(dir string, checkpoint *Checkpoint) (torn bool, err error) {
	files, err := List(dir)
	if err != nil {
		return false, err
	}
	if !files.manifest {
		if len(files.Tables)+len(files.MemLogs)+len(files.ValueLogs) > 0 || checkpoint != nil {
			return false, damagedFile(dir, manifestName, errors.New("it is missing"))
		}
		return false, nil
	}
	tables, err := listTables(dir)
	if err != nil {
		return false, err
	}
	for _, t := range tables {
		if err := t.verify(dir); err != nil {
			return false, err
		}
	}
	return verifyLogs(dir, files, checkpoint)
}

// dropEmpty removes empty log files, which Badger cannot open. They remain if Badger stopped while it created or
// deleted them.
func dropEmpty(dir string) error {
	files, err := List(dir)
	if err != nil {
		return err
	}
	for _, name := range slices.Concat(files.MemLogs, files.ValueLogs) {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if info.Size() == 0 {
			if err := os.Remove(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// verifyLogs checks the logs that Badger truncates at the first corrupt entry: the memtable logs and the last value
// log. Corruption in the durable part of a value log is left to the checksums of its values; see guardValues.
func verifyLogs(dir string, files Files, checkpoint *Checkpoint) (torn bool, err error) {
	if checkpoint != nil {
		if err := verifySet(dir, files, checkpoint); err != nil {
			return false, err
		}
	}
	if err := verifyHeads(dir, files); err != nil {
		return false, err
	}
	logs := slices.Clone(files.MemLogs)
	if n := len(files.ValueLogs); n > 0 {
		logs = append(logs, files.ValueLogs[n-1])
	}
	for _, name := range logs {
		end, err := scanLog(filepath.Join(dir, name), 0)
		if err != nil {
			return false, err
		}
		if checkpoint == nil || (end.offset == 0 && strings.HasSuffix(name, memSuffix)) {
			continue // an empty memtable log was being deleted
		}
		damaged := end.damaged(checkpoint, name)
		if damaged && strings.HasSuffix(name, valueSuffix) && end.offset > 0 {
			continue
		}
		if damaged {
			return false, damagedFile(dir, name, fmt.Errorf("the entry at byte %d fails its checksum", end.offset))
		}
		torn = torn || end.torn
	}
	return torn, nil
}

// damaged reports whether a log is invalid within the part that had been synced.
func (e logEnd) damaged(checkpoint *Checkpoint, name string) bool {
	return e.offset < checkpoint.Logs[name] || (e.torn && checkpoint.Closed)
}

// guardValues keeps Badger from truncating a corrupt last value log, which would discard the valid values after the
// corruption. Badger truncates only the last file, so guardValues adds an empty one.
func guardValues(dir string, log *slog.Logger, checkpoint *Checkpoint) error {
	files, err := List(dir)
	if err != nil || checkpoint == nil || len(files.ValueLogs) == 0 {
		return err
	}
	name := files.ValueLogs[len(files.ValueLogs)-1]
	end, err := scanLog(filepath.Join(dir, name), 0)
	if err != nil || !end.damaged(checkpoint, name) {
		return err
	}
	log.Error("a value log is damaged", "directory", dir, "file", name, "byte", end.offset)
	next := fmt.Sprintf("%06d%s", FileNumber(name)+1, valueSuffix)
	return os.WriteFile(filepath.Join(dir, next), make([]byte, logHead), 0o644)
}

// verifyHeads checks the key registry and the logs' encryption headers, which Badger reads although nothing is
// encrypted.
func verifyHeads(dir string, files Files) error {
	if slices.Contains(files.others, badger.KeyRegistryFileName) {
		_, err := badger.OpenKeyRegistry(badger.KeyRegistryOptions{Dir: dir, ReadOnly: true})
		if err != nil {
			return damagedFile(dir, badger.KeyRegistryFileName, err)
		}
	}
	for _, name := range slices.Concat(files.MemLogs, files.ValueLogs) {
		keyed, err := hasKey(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if keyed {
			return damagedFile(dir, name, errors.New("its head names a key, but nothing is encrypted"))
		}
	}
	return nil
}

// verifySet checks that the manifest and the value logs of the checkpoint still exist. It cannot detect a missing
// memtable log, because a flush deletes those too. Such a loss lowers the applied indexes, which Raft repairs if its
// log reaches back far enough.
func verifySet(dir string, files Files, checkpoint *Checkpoint) error {
	size, first, err := manifestHead(dir)
	if err != nil {
		return err
	}
	if first == checkpoint.First && size < checkpoint.Manifest {
		return damagedFile(dir, manifestName, fmt.Errorf("it has %d bytes, %d are missing", size, checkpoint.Manifest-size))
	}
	for _, name := range slices.Sorted(maps.Keys(checkpoint.Logs)) {
		if strings.HasSuffix(name, valueSuffix) && !slices.Contains(files.ValueLogs, name) && checkpoint.Logs[name] > logHead {
			return damagedFile(dir, name, errors.New("it is missing"))
		}
	}
	return nil
}

// tableFile is an SSTable that Badger's manifest lists.
type tableFile struct {
	name        string
	compression options.CompressionType
}

// listTables reads the manifest.
func listTables(dir string) ([]tableFile, error) {
	path := filepath.Join(dir, manifestName)
	if err := checkManifest(path); err != nil {
		return nil, damagedFile(dir, manifestName, err)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // read only
	manifest, _, err := badger.ReplayManifestFile(f, 0, badger.DefaultOptions(dir).WithLogger(nil))
	if err != nil {
		return nil, damagedFile(dir, manifestName, err)
	}
	out := make([]tableFile, 0, len(manifest.Tables))
	for _, id := range slices.Sorted(maps.Keys(manifest.Tables)) {
		out = append(out, tableFile{filepath.Base(table.NewFilename(id, dir)), manifest.Tables[id].Compression})
	}
	return out, nil
}

// verify opens an SSTable and checks the checksums of its index and blocks. It turns Badger's panics into errors.
func (f tableFile) verify(dir string) (err error) {
	data, err := os.ReadFile(filepath.Join(dir, f.name))
	defer func() {
		if r := recover(); r != nil {
			err = errors.New("it does not parse or fails its checksums")
		}
		if err != nil {
			err = damagedFile(dir, f.name, err)
		}
	}()
	if err != nil {
		return err
	}
	t, err := table.OpenInMemoryTable(data, uint64(FileNumber(f.name)),
		&table.Options{ChkMode: options.NoVerification, Compression: f.compression, BlockSize: 4 << 10})
	if err != nil {
		return err
	}
	return t.VerifyChecksum()
}

// truncateLogs truncates the memtable logs to their lengths at the checkpoint. Later entries may point to values that
// never reached the disk.
func truncateLogs(dir string, checkpoint *Checkpoint) error {
	files, err := List(dir)
	if err != nil {
		return err
	}
	for _, name := range files.MemLogs {
		path := filepath.Join(dir, name)
		if end, ok := checkpoint.Logs[name]; ok && end >= logHead {
			err = os.Truncate(path, end)
		} else {
			err = os.Remove(path) // created after the checkpoint
		}
		if err != nil {
			return err
		}
	}
	return nil
}
