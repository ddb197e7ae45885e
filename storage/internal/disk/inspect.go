package disk

import (
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
)

// Inspection is the result of verifying the files of a stopped store.
type Inspection struct {
	Problems    []string // the damage found
	Interrupted bool     // the store was not closed
	RollsBack   bool     // the next start rolls the store back to its checkpoint

	dir        string
	files      Files
	checkpoint *Checkpoint
}

// Inspect verifies the files that Badger trusts. It changes nothing.
func Inspect(dir string, files Files) *Inspection {
	c := &Inspection{dir: dir, files: files}
	checkpoint, err := readCheckpoint(dir)
	if err != nil {
		c.Problems = append(c.Problems, err.Error())
		return c
	}
	tables, err := listTables(dir)
	if err != nil {
		c.Problems = append(c.Problems, err.Error())
	}
	for _, t := range tables {
		if err := t.verify(dir); err != nil {
			c.Problems = append(c.Problems, err.Error())
		}
	}
	torn, err := verifyLogs(dir, files, checkpoint)
	if err != nil {
		c.Problems = append(c.Problems, err.Error())
	}
	if checkpoint != nil && !checkpoint.Closed {
		c.Interrupted = true
		c.RollsBack = checkpoint.lost(torn, BootID())
	}
	c.checkpoint = checkpoint
	return c
}

// Version returns the last database version that survives the next start.
func (c *Inspection) Version() uint64 {
	if c.RollsBack {
		return c.checkpoint.Version
	}
	return math.MaxUint64
}

// Mirror fills the directory target with a view of the store that Badger can open
// read-only. Badger cannot open the original that way if a log needs truncation.
// Large files are linked, and the valid prefix of each memtable log is copied.
func (c *Inspection) Mirror(target string) error {
	dir, err := filepath.Abs(c.dir)
	if err != nil {
		return err
	}
	for _, name := range slices.Concat(c.files.Tables, c.files.ValueLogs, c.files.others) {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if info.Size() == 0 || name == lockName {
			continue
		}
		if err := os.Symlink(filepath.Join(dir, name), filepath.Join(target, name)); err != nil {
			return err
		}
	}
	if err := copyHead(dir, target, manifestName, math.MaxInt64); err != nil {
		return err
	}
	for _, name := range c.files.MemLogs {
		end, err := scanLog(filepath.Join(dir, name), 0)
		if err != nil {
			return err
		}
		if c.RollsBack {
			end.offset = c.checkpoint.Logs[name]
		}
		if end.offset < logHead {
			continue
		}
		if err := copyHead(dir, target, name, end.offset); err != nil {
			return err
		}
	}
	return nil
}

// copyHead copies the first n bytes of a file.
func copyHead(from, to, name string, n int64) error {
	in, err := os.Open(filepath.Join(from, name))
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // read only
	out, err := os.Create(filepath.Join(to, name))
	if err != nil {
		return err
	}
	_, err = io.Copy(out, io.LimitReader(in, n))
	return errors.Join(err, out.Close())
}
