package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"skein/internal/cli/client"
)

// journal keeps in a file how far a load has come, so that another process can go
// on with it: which writes are stored, and the last attempt of the others, which
// the server can tell the outcome of. Lines reach the disk before what they speak
// of begins. Safe for concurrent use.
type journal struct {
	lock   *flock.Flock
	mu     sync.Mutex
	file   *os.File
	writes map[int]journalEntry // by their number in the file's order
}

// journalEntry is a line of a journal. The first one has the load, each other one
// a write's next attempt, or the rows that the write has stored.
type journalEntry struct {
	Load    *journalLoad  `json:"load,omitempty"`
	Write   int           `json:"write"`
	Attempt *client.Write `json:"attempt,omitempty"`
	Stored  *int64        `json:"stored,omitempty"`
}

// journalLoad is what has to be the same for a load to go on.
type journalLoad struct {
	File     string    `json:"file"`
	Bytes    int64     `json:"bytes"`
	Modified time.Time `json:"modified"`
	Table    string    `json:"table"`
	Conflict string    `json:"on_conflict"`
	Rows     int       `json:"batch_rows"` // of each write; 0 where all rows are one
}

// openJournal opens the journal of a load, or begins one.
func openJournal(path string, load journalLoad) (_ *journal, err error) {
	j := &journal{lock: flock.New(path), writes: map[int]journalEntry{}}
	locked, err := j.lock.TryLock()
	if err != nil {
		return nil, fmt.Errorf("opening the journal: %w", err)
	}
	if !locked {
		return nil, fmt.Errorf("another process is loading with the journal %s", path)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, j.close())
		}
	}()
	if j.file, err = os.OpenFile(path, os.O_RDWR, 0); err != nil {
		return nil, fmt.Errorf("opening the journal: %w", err)
	}
	begun, err := j.read(load)
	if err != nil {
		return nil, fmt.Errorf("the journal %s: %w", path, err)
	}
	if !begun {
		return j, j.note(journalEntry{Load: &load})
	}
	return j, nil
}

// read takes in what the file says and drops a last line that was not finished.
func (j *journal) read(load journalLoad) (begun bool, err error) {
	whole := int64(0)
	for lines := bufio.NewReader(j.file); ; {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			break // perhaps after a line that was not finished
		}
		if err != nil {
			return false, err
		}
		var e journalEntry
		if err := json.Unmarshal(line, &e); err != nil || begun != (e.Load == nil) {
			return false, fmt.Errorf("is none, or damaged, at byte %d", whole)
		}
		if e.Load != nil && *e.Load != load {
			return false, fmt.Errorf("is of another load: %+v, not %+v; remove it to begin anew", *e.Load, load)
		}
		if !begun {
			begun = true
		} else {
			j.writes[e.Write] = e
		}
		whole += int64(len(line))
	}
	if err := j.file.Truncate(whole); err != nil {
		return false, err
	}
	_, err = j.file.Seek(whole, 0)
	return begun, err
}

func (j *journal) note(e journalEntry) error {
	line, err := json.Marshal(e)
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if _, err = j.file.Write(append(line, '\n')); err == nil {
		err = j.file.Sync()
	}
	if err != nil {
		return fmt.Errorf("writing the journal: %w", err)
	}
	return nil
}

// storedRows is how many rows the journal knows to be stored.
func (j *journal) storedRows() (rows int64) {
	for _, e := range j.writes {
		if e.Stored != nil {
			rows += *e.Stored
		}
	}
	return rows
}

func (j *journal) close() error {
	var err error
	if j.file != nil {
		err = j.file.Close()
	}
	return errors.Join(err, j.lock.Unlock())
}

// finish removes the journal of a load that is complete.
func (j *journal) finish() error {
	return errors.Join(os.Remove(j.lock.Path()), j.close())
}

// journalOf opens the journal that a load is told to keep, nil for none.
func (l *loading) journalOf() (*journal, error) {
	o := l.options
	if o.journal == "" {
		return nil, nil
	}
	if l.mode != client.Append && l.mode != client.CreateAppend {
		return nil, fmt.Errorf("a load with a journal appends: --mode %s is not possible", l.mode)
	}
	path, err := filepath.Abs(l.path)
	if err != nil {
		return nil, err
	}
	var info fs.FileInfo
	if info, err = os.Stat(path); err != nil {
		return nil, err
	}
	load := journalLoad{File: path, Bytes: info.Size(), Modified: info.ModTime().UTC(), Table: o.table, Conflict: string(l.conflict)}
	if o.workers > 0 {
		load.Rows = o.batchRows
	}
	return openJournal(o.journal, load)
}
