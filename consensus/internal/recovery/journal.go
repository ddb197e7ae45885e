package recovery

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"skein/catalog"
	"skein/consensus/internal/raftdir"
	"skein/internal/base/strictjson"
	"skein/internal/metastore"
)

const (
	journalFile   = "skein-recovery.json"
	journalFormat = 1
)

// Journal is a file in a data directory that records a recovery's changes before they are made. It exists from the
// start of the recovery until the meta group has recorded it.
type Journal struct {
	Format int `json:"format"`
	// Commands are for the worker to submit, in order.
	Commands []metastore.Recover `json:"commands,omitempty"`
	// Unfinished is set while the logs are being changed. The worker must not start then.
	Unfinished *work `json:"unfinished,omitempty"`
}

// work lists all changes of one recovery.
type work struct {
	Nodes      []catalog.NodeID    `json:"nodes"` // whose directories take part, ascending
	Commands   []metastore.Recover `json:"commands"`
	Extensions []extension         `json:"extensions,omitempty"`
}

// id identifies the recovery.
func (w *work) id() string { return w.Commands[0].RequestID }

// Pending returns the commands that a starting worker must submit. It refuses the
// directory of an interrupted recovery.
func Pending(dir string) ([]metastore.Recover, error) {
	journal, err := readJournal(dir)
	if err == nil && journal.Unfinished != nil {
		err = fmt.Errorf("a recovery of %s was interrupted; run the same skein admin recover command again", dir)
	}
	return journal.Commands, err
}

// Done deletes the journal after the meta group has applied its commands. A journal that reappears after a crash is
// harmless, because the commands are idempotent.
func Done(dir string) error { return os.Remove(filepath.Join(dir, journalFile)) }

// CopyJournal gives a folder the pending commands of a data directory. Its errors are those of Pending.
func CopyJournal(from, to string) error {
	commands, err := Pending(from)
	if err != nil || len(commands) == 0 {
		return err
	}
	return writeJournal(to, Journal{Commands: commands})
}

// readJournal returns the zero Journal if there is none.
func readJournal(dir string) (journal Journal, err error) {
	path := filepath.Join(dir, journalFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return journal, nil
	}
	if err == nil {
		err = strictjson.Unmarshal(data, &journal)
	}
	switch w := journal.Unfinished; {
	case journal.Format > journalFormat:
		err = fmt.Errorf("it has format %d, this release reads up to %d", journal.Format, journalFormat)
	case err == nil && (journal.Format == 0 || w != nil && (len(w.Nodes) == 0 || len(w.Commands) == 0)):
		err = errors.New("it is incomplete")
	}
	if err != nil {
		return Journal{}, fmt.Errorf("reading %s: %w", path, err)
	}
	return journal, nil
}

func writeJournal(dir string, journal Journal) error {
	journal.Format = journalFormat
	data, err := json.Marshal(journal)
	if err != nil {
		return err
	}
	return raftdir.ReplaceFile(filepath.Join(dir, journalFile), append(data, '\n'))
}
