package disk

import (
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
)

// Mirror fills the directory target with a view of the store that Badger can open read-only. Badger cannot open the
// original that way if a log needs truncation. Large files are linked, and the kept part of each memtable log is copied.
func (c *Inspection) Mirror(target string) error {
	dir, err := filepath.Abs(c.dir)
	if err != nil {
		return err
	}
	link := func(name string) error { return os.Symlink(filepath.Join(dir, name), filepath.Join(target, name)) }
	for _, t := range c.tables {
		if !t.whole {
			continue // Salvage has written its intact blocks.
		}
		if err := link(t.name); err != nil {
			return err
		}
	}
	for _, name := range c.valueLogs() {
		keyed, err := hasKey(c.path(name))
		if keyed {
			err = copyLog(c.path(name), filepath.Join(target, name), math.MaxInt64)
		} else if err == nil {
			err = link(name)
		}
		if err != nil {
			return err
		}
	}
	for name, length := range c.logs {
		if length == logHead {
			continue // Badger would try to delete it.
		}
		if err := copyLog(c.path(name), filepath.Join(target, name), length); err != nil {
			return err
		}
	}
	return writeManifest(target, c.tables)
}

// copyLog copies a log up to a length, with a blank head.
func copyLog(from, to string, length int64) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // read only
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	if _, err = out.Write(make([]byte, logHead)); err == nil {
		_, err = io.Copy(out, io.NewSectionReader(in, logHead, length-logHead))
	}
	return errors.Join(err, out.Close())
}
