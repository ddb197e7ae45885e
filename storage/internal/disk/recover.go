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

// Recover prepares a directory for Badger. It verifies every file first, because
// Badger panics on a corrupt table and truncates a log at the first damage. If
// unsynced writes may be lost, it truncates the logs and calls rollBack with the
// checkpoint's version.
func Recover(dir, boot string, log *slog.Logger, rollBack func(version uint64) error) error {
	mark, err := readCheckpoint(dir)
	if err != nil {
		return err
	}
	torn, err := verifyFiles(dir, mark)
	if err != nil {
		return err
	}
	if err := dropEmpty(dir); err != nil {
		return err
	}
	if err := valuelog.ResetStatistics(dir); err != nil {
		return err
	}
	if err := guardValues(dir, log, mark); err != nil {
		return err
	}
	if mark == nil || mark.Closed {
		return nil
	}
	lost := mark.lost(torn, boot)
	if lost {
		// Trimming removes the torn end, and this start may not get through the rollback.
		mark.Boot = ""
		if err := WriteCheckpoint(dir, *mark); err != nil {
			return err
		}
	}
	if err := trimLogs(dir); err != nil {
		return err
	}
	if lost {
		log.Info("the store was not closed: going back to what is known to be durable", "directory", dir)
		if err := cutLogs(dir, mark); err != nil {
			return err
		}
		if err := rollBack(mark.Version); err != nil {
			return fmt.Errorf("taking back writes that were not synced: %w", err)
		}
	}
	return MarkClosed(dir)
}

// verifyFiles checks the files of a store that is not open. Logs may be torn
// where they were not durable.
func verifyFiles(dir string, mark *Checkpoint) (torn bool, err error) {
	files, err := List(dir)
	if err != nil {
		return false, err
	}
	if !files.manifest {
		if len(files.Tables)+len(files.MemLogs)+len(files.ValueLogs) > 0 || mark != nil {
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
	return verifyLogs(dir, files, mark)
}

// dropEmpty removes logs without content, which Badger does not open: it was
// making them when there was no more space, or deleting them.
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

// verifyLogs checks the logs that Badger cuts at the first damage: those of the
// memtables and the last value log. A value log that is damaged where it was
// durable is left to the checksums of its values; see guardValues.
func verifyLogs(dir string, files Files, mark *Checkpoint) (torn bool, err error) {
	if mark != nil {
		if err := verifySet(dir, files, mark); err != nil {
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
		if mark == nil || (end.offset == 0 && strings.HasSuffix(name, memSuffix)) {
			continue // or it was being deleted
		}
		damaged := end.damaged(mark, name)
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

// damaged reports whether a log ends where it was durable.
func (e logEnd) damaged(mark *Checkpoint, name string) bool {
	return e.offset < mark.Logs[name] || (e.torn && mark.Closed)
}

// guardValues keeps Badger from cutting the last value log where it is damaged
// and taking the good values behind with it: an empty file after it is the last
// one then.
func guardValues(dir string, log *slog.Logger, mark *Checkpoint) error {
	files, err := List(dir)
	if err != nil || mark == nil || len(files.ValueLogs) == 0 {
		return err
	}
	name := files.ValueLogs[len(files.ValueLogs)-1]
	end, err := scanLog(filepath.Join(dir, name), 0)
	if err != nil || !end.damaged(mark, name) {
		return err
	}
	log.Error("a value log is damaged", "directory", dir, "file", name, "byte", end.offset)
	next := fmt.Sprintf("%06d%s", FileNumber(name)+1, valueSuffix)
	return os.WriteFile(filepath.Join(dir, next), make([]byte, logHead), 0o644)
}

// verifyHeads checks what Badger needs to decrypt files, which these are not.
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

// verifySet looks for what was there at the mark. Memtables' logs go whenever
// they are flushed, so one that is missing is not noticed here: the applied
// indexes are then lower, which the Raft log repairs if it reaches so far back.
func verifySet(dir string, files Files, mark *Checkpoint) error {
	size, first, err := manifestHead(dir)
	if err != nil {
		return err
	}
	if first == mark.First && size < mark.Manifest {
		return damagedFile(dir, manifestName, fmt.Errorf("it has %d bytes, %d are missing", size, mark.Manifest-size))
	}
	for _, name := range slices.Sorted(maps.Keys(mark.Logs)) {
		if strings.HasSuffix(name, valueSuffix) && !slices.Contains(files.ValueLogs, name) && mark.Logs[name] > logHead {
			return damagedFile(dir, name, errors.New("it is missing"))
		}
	}
	return nil
}

// tableFile is a table of the list.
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

// verify reads a table as Badger does, which panics on some damages, and
// verifies the checksums of its index and of every block.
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

// cutLogs forgets what the memtables' logs hold beyond the mark. Besides later
// versions, that is where values were moved to that are perhaps not there.
func cutLogs(dir string, mark *Checkpoint) error {
	files, err := List(dir)
	if err != nil {
		return err
	}
	for _, name := range files.MemLogs {
		path := filepath.Join(dir, name)
		if end, ok := mark.Logs[name]; ok && end >= logHead {
			err = os.Truncate(path, end)
		} else {
			err = os.Remove(path) // it came later
		}
		if err != nil {
			return err
		}
	}
	return nil
}
