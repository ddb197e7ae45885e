package disk

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"skein/sqlstate"
)

// Inspection is the result of verifying the files of a stopped store. Recovery, the offline check and salvage all start
// from it, so they agree on what is damaged.
//
// The files must hold every version up to the checkpoint's. Whatever follows it is discarded unread, so a torn write is
// never taken for damage. Damage inside a value log is left to the checksums of its values.
type Inspection struct {
	Damage []error // each has code XX001 and names a file

	dir            string
	files          Files
	checkpoint     *Checkpoint // nil if the store is new, or has lost it
	manifest       manifest    // without tables if it is damaged
	tables         []*tableFile
	logs           map[string]int64 // the lengths to keep of the memtable logs that are in no table yet
	reach          uint64           // the greatest version in the tables and those logs
	short          bool             // the logs end before the checkpoint
	pastCheckpoint bool             // a salvage needs the later value logs too
	failure        error            // other than damage
}

// Inspect verifies the files that Badger trusts. It changes nothing. An error means that they could not be read.
func Inspect(dir string) (*Inspection, error) {
	files, err := List(dir)
	if err != nil {
		return nil, err
	}
	c := &Inspection{dir: dir, files: files}
	c.checkpoint, err = readCheckpoint(dir)
	if c.passes(err) && c.checkpoint == nil {
		if !c.hasEntries() && (!files.manifest || c.verifyManifest()) {
			c.verifyRegistry()
			return c, c.failure // Its first start has not finished.
		}
		c.damaged(checkpointName, errMissing)
	}
	if c.verifyManifest() && c.verifyTables() {
		c.verifyMemLogs()
	}
	c.verifyRegistry()
	c.verifyValueLogs()
	return c, c.failure
}

// Interrupted reports whether the store was not closed, so that its next start rolls back to the checkpoint.
func (c *Inspection) Interrupted() bool { return c.checkpoint != nil && !c.checkpoint.Closed }

// Version returns the last database version that survives the next start.
func (c *Inspection) Version() uint64 {
	if c.Interrupted() {
		return c.checkpoint.Version
	}
	return math.MaxUint64
}

// synced returns the checkpoint, or one that promises nothing.
func (c *Inspection) synced() *Checkpoint {
	if c.checkpoint == nil {
		return &Checkpoint{}
	}
	return c.checkpoint
}

// passes records an error, and reports whether there is none.
func (c *Inspection) passes(err error) bool {
	if err != nil && sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		c.Damage = append(c.Damage, err)
	} else if c.failure == nil {
		c.failure = err
	}
	return err == nil
}

func (c *Inspection) damaged(name string, err error) { c.passes(damagedFile(c.dir, name, err)) }

func (c *Inspection) path(name string) string { return filepath.Join(c.dir, name) }

// scan reads a log up to a version. A missing log is empty.
func (c *Inspection) scan(name string, version uint64) logEnd {
	end, err := scanLog(c.path(name), 0, version)
	if !isGone(err) {
		c.passes(readFailed(c.dir, name, err))
	}
	return end
}

func (c *Inspection) hasEntries() bool {
	written := func(name string) bool { return c.scan(name, math.MaxUint64).offset > logHead }
	return len(c.files.Tables) > 0 || slices.ContainsFunc(slices.Concat(c.files.MemLogs, c.files.ValueLogs), written)
}

func (c *Inspection) verifyManifest() bool {
	m, err := readManifest(c.dir, c.synced())
	if !c.passes(err) {
		return false
	}
	c.manifest = m
	for _, id := range slices.Sorted(maps.Keys(m.tables)) {
		c.tables = append(c.tables, m.tables[id])
	}
	return true
}

func (c *Inspection) verifyTables() bool {
	whole := true
	for _, t := range c.tables {
		whole = c.passes(t.verify(c.dir)) && whole
	}
	return whole
}

// flushed returns the greatest version in the tables.
func (c *Inspection) flushed() (version uint64) {
	for _, t := range c.tables {
		version = max(version, t.version)
	}
	return version
}

// verifyMemLogs checks that each memtable of the checkpoint is in a table or in its log. It keeps the logs up to the first
// damage.
func (c *Inspection) verifyMemLogs() {
	synced, flushed := c.synced(), c.flushed()
	c.logs, c.reach, c.short = map[string]int64{}, flushed, false
	lacks := func(name string, err error) {
		if c.manifest.torn || len(c.files.Tables) > len(c.tables) {
			err = fmt.Errorf("%w, or MANIFEST has lost the record of its table", err)
		}
		c.short = true
		c.damaged(name, err)
	}
	newest, unproven := "*"+memSuffix, false
	for _, name := range synced.logs(memSuffix) {
		length, marker := synced.Logs[name], synced.Markers[name]
		if length <= logHead || (marker > 0 && marker <= flushed) {
			continue
		}
		newest = name
		end := c.scan(name, c.Version())
		if end.offset >= logHead {
			c.logs[name], c.reach = end.offset, max(c.reach, end.last)
		}
		switch {
		case end.offset == 0 && marker == 0:
			unproven = true // Releases up to 0.5 wrote no markers.
		case end.offset == 0:
			lacks(name, errors.New("it is missing or empty"))
			return
		case end.offset < length && !end.later:
			lacks(name, shortError(end.offset, length))
			return
		default:
			c.verifyHead(name)
		}
	}
	// Without a marker, a compaction may have dropped the last versions because they were deletions.
	mayHaveCompacted := c.manifest.end != synced.Manifest && !c.manifest.torn
	if mustReach := synced.Marked || (unproven && !mayHaveCompacted); mustReach && c.reach < synced.Version {
		lacks(newest, fmt.Errorf("it ends at version %d, but version %d was synced", c.reach, synced.Version))
	}
}

// verifyRegistry checks the key registry, which Badger reads although nothing is encrypted. Badger replaces a missing one.
func (c *Inspection) verifyRegistry() {
	const name = badger.KeyRegistryFileName
	if _, err := os.ReadFile(c.path(name)); isGone(err) || !c.passes(readFailed(c.dir, name, err)) {
		return
	}
	if _, err := badger.OpenKeyRegistry(badger.KeyRegistryOptions{Dir: c.dir, ReadOnly: true}); err != nil {
		c.damaged(name, err)
	}
}

// verifyHead checks a log's encryption header.
func (c *Inspection) verifyHead(name string) {
	if keyed, err := hasKey(c.path(name)); c.passes(readFailed(c.dir, name, err)) && keyed {
		c.damaged(name, errors.New("its head names a key, but nothing is encrypted"))
	}
}

func (c *Inspection) verifyValueLogs() {
	kept := c.valueLogs()
	for _, name := range kept {
		c.verifyHead(name)
	}
	if name, length := c.synced().valueLog(); length > logHead && !slices.Contains(kept, name) {
		c.damaged(name, errors.New("it is missing or empty"))
	}
}

// valueLogs returns the value logs that recovery keeps. The others began after the checkpoint, or have no head because
// Badger stopped while it created or deleted them.
func (c *Inspection) valueLogs() []string {
	last, _ := c.synced().valueLog()
	return slices.DeleteFunc(slices.Clone(c.files.ValueLogs), func(name string) bool {
		info, err := os.Stat(c.path(name))
		headless := err == nil && info.Size() < logHead
		return headless || (last != "" && !c.pastCheckpoint && FileNumber(name) > FileNumber(last))
	})
}
