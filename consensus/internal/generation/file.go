package generation

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"

	"skein/consensus/internal/raftdir"
)

// File holds a tracker's state.
type File interface {
	// Read returns nil if nothing was written yet.
	Read() ([]byte, error)
	// Write replaces the content atomically and durably.
	Write([]byte) error
}

// In returns the generations file of a data directory. The file lies beside the Raft logs that it protects, where
// release 0.4 ignores it.
func In(dataDir string) File { return path(pathIn(dataDir)) }

// FileName is the name of the file in the Raft directory.
const FileName = "skein-generations.json"

func pathIn(dataDir string) string { return filepath.Join(dataDir, "raft", FileName) }

// Exists reports whether a data directory has a generations file.
func Exists(dataDir string) bool {
	_, err := os.Stat(pathIn(dataDir))
	return err == nil
}

// Verify returns a *raftdir.Damage if the file of a data directory is damaged, or is missing although it is required.
func Verify(dataDir string, required bool) error {
	_, err := read(In(dataDir))
	if err == nil && required && !Exists(dataDir) {
		return raftdir.Damaged(pathIn(dataDir), "it is missing")
	}
	return err
}

type path string

func (p path) Read() ([]byte, error) {
	data, err := os.ReadFile(string(p))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

func (p path) Write(data []byte) error {
	if err := os.MkdirAll(filepath.Dir(string(p)), 0o700); err != nil {
		return err
	}
	return raftdir.ReplaceFile(string(p), data)
}

const format = 1

// state is what a tracker keeps in its file.
type state struct {
	Known Vector `json:"known"`
	Fence *fence `json:"fence,omitempty"`
}

// fence is a stored error of Verify. It keeps the directory from starting.
type fence struct {
	Kind    string `json:"kind"` // a key of kinds
	Message string `json:"message"`
	// Salvaged says that the logs cannot be compared with those of other nodes. See FenceSalvaged.
	Salvaged bool `json:"salvaged,omitempty"`
}

var kinds = map[string]error{"rolled_back": ErrRolledBack, "copy": ErrCopy, "overwritten": ErrOverwritten}

func (f *fence) Error() string { return f.Message }
func (f *fence) Unwrap() error { return kinds[f.Kind] }

// envelope adds a checksum, because a corrupt number could make a healthy peer look stale.
type envelope struct {
	Format   int             `json:"format"`
	State    json.RawMessage `json:"state"`
	Checksum uint32          `json:"checksum"`
}

func checksum(data []byte) uint32 { return crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)) }

func write(file File, s state) error {
	data, err := json.Marshal(s)
	if err == nil {
		data, err = json.Marshal(envelope{format, data, checksum(data)})
	}
	if err == nil {
		err = file.Write(data)
	}
	if err != nil {
		return fmt.Errorf("storing the generations: %w", err)
	}
	return nil
}

func read(file File) (state, error) {
	var s state
	var e envelope
	data, err := file.Read()
	switch {
	case err != nil || data == nil:
		return s, err
	case json.Unmarshal(data, &e) != nil || e.Checksum != checksum(e.State) || e.Format < 1:
		return s, raftdir.Damaged(fmt.Sprint(file), "it fails its checksum")
	case e.Format > format: // The directory's version admits this release, so no later one has written the number.
		return s, raftdir.Damaged(fmt.Sprint(file), "it has format %d, this release reads up to %d", e.Format, format)
	}
	return s, json.Unmarshal(e.State, &s)
}

// Fenced returns the error that Tracker.Fence has stored in a file, or nil. err is a failure to read it.
func Fenced(file File) (reason, err error) {
	s, err := read(file)
	if err != nil || s.Fence == nil {
		return nil, err
	}
	return s.Fence, nil
}

// FenceSalvaged marks a salvaged directory as rolled back. Only Reconcile removes this fence.
func FenceSalvaged(file File) error {
	message := ErrRolledBack.Error() + ": it was salvaged, and runs only after skein admin recover has removed all other workers"
	return write(file, state{Fence: &fence{Kind: "rolled_back", Message: message, Salvaged: true}})
}

// Salvaged reports whether a file has the fence of FenceSalvaged.
func Salvaged(file File) (bool, error) {
	s, err := read(file)
	return s.Fence != nil && s.Fence.Salvaged, err
}

// Unfence removes the fence, so that the directory may run again. No tracker may have the file open.
func Unfence(file File) error {
	s, err := read(file)
	if err != nil || s.Fence == nil {
		return err
	}
	if s.Fence.Salvaged {
		return s.Fence
	}
	s.Fence = nil
	return write(file, s)
}

// Reconcile gives the files of stopped nodes the latest history that any of them has of each node, and removes their
// fences. The nodes then accept each other, even if one of them was rolled back.
func Reconcile(files []File) error {
	latest := Vector{}
	for _, file := range files {
		s, err := read(file)
		if err != nil {
			return err
		}
		for node, history := range s.Known {
			if o := latest[node].compare(history); o == behind || o == diverged && history.last().Began > latest[node].last().Began {
				latest[node] = history
			}
		}
	}
	for _, file := range files {
		if err := write(file, state{Known: latest}); err != nil {
			return err
		}
	}
	return nil
}
