package backup

import (
	"maps"
	"slices"
	"sync"

	"skein/catalog"
)

// candidate is a file that a backup may be able to reuse.
type candidate struct {
	file
	// listed says that the file is in the last backup of its table. The others are of interrupted backups or attempts.
	listed bool
	// intact says that the file has passed its check, and is not too old. lostFlags says that its deletions have not.
	intact, lostFlags bool
	// overtaken says that a later backup may have erased some of the file's rows. It is reused only if none of them is deleted.
	overtaken bool
}

// chunkKey names a chunk, as the fields of backupstore.Source do.
type chunkKey struct {
	shape          string
	origin, number int64
}

// knownFiles is what a backup knows of its location. Its methods are safe for concurrent use.
type knownFiles struct {
	// tables has each table's entry in the last backup that has the table. It does not change during the copy.
	tables map[catalog.TableID]*rows

	mu      sync.Mutex
	byChunk map[chunkKey][]candidate
	byKey   map[string]file // the intact files without a Source
	marks   map[string]bool // the ids of the marks in byChunk
}

func newKnownFiles() *knownFiles {
	return &knownFiles{tables: map[catalog.TableID]*rows{}, byChunk: map[chunkKey][]candidate{}, byKey: map[string]file{}, marks: map[string]bool{}}
}

func (k *knownFiles) add(c candidate) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if s := c.Source; s != nil {
		key := chunkKey{s.Shape, s.Origin, s.Chunk}
		k.byChunk[key], k.marks[s.Mark.ID] = append(k.byChunk[key], c), true
	} else if c.intact {
		k.byKey[keyOf(c.file)] = c.file
	}
}

// ofChunk returns a new list of the files with rows of a chunk.
func (k *knownFiles) ofChunk(key chunkKey) []candidate {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.byChunk[key])
}

// withKey returns an intact file that has the rows of a hashedChunk, if there is one.
func (k *knownFiles) withKey(key string, rows int64) (file, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	f, ok := k.byKey[key]
	return f, ok && f.Rows == rows
}

// markIDs returns the ids of the marks of all files.
func (k *knownFiles) markIDs() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Sorted(maps.Keys(k.marks))
}
