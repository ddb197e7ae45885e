package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"skein/consensus/internal/raftdir"
)

// The folders that keep the files which Replace has taken out of a directory begin with one of these.
const (
	// KeptDamaged is for a worker that rebuilds itself from its peers. It deletes the folder when it is done.
	KeptDamaged = "damaged-"
	// KeptSalvaged is for the originals of a salvage, which only the operator deletes.
	KeptSalvaged = "before-salvage-"
	// keptTime is the layout of the time that follows the prefix.
	keptTime = "20060102T150405.000"
)

// The folder with the new files has one name for each phase of a replacement.
const (
	phaseWriting   = "skein-next.tmp" // Nothing has changed yet.
	phaseMovingOut = "skein-next"     // The former files move into the folder that keeps them, which is within this one.
	phaseMovingIn  = "skein-next.in"  // The entries of this folder move up into the directory.
)

// Replace exchanges the content of a locked directory for what write puts into an empty folder. It keeps the former store
// and logs in a new folder, whose path it returns, and whose name begins with prefix. After a crash, either nothing has
// changed, or the next Open, Prepare or FinishReplace completes the work.
func Replace(dir, prefix string, write func(next string) error) (kept string, err error) {
	if err := CheckReplaceable(dir); err != nil {
		return "", err
	}
	next, name := filepath.Join(dir, phaseWriting), prefix+time.Now().UTC().Format(keptTime)
	defer func() { err = errors.Join(err, os.RemoveAll(next)) }()
	if err := errors.Join(os.RemoveAll(next), os.Mkdir(next, 0o700)); err != nil {
		return "", err
	}
	if err := write(next); err != nil {
		return "", err
	}
	if err := os.Mkdir(filepath.Join(next, name), 0o700); err != nil {
		return "", err
	}
	if err := errors.Join(CopyIdentity(dir, filepath.Join(next, name)), syncTree(next)); err != nil {
		return "", err
	}
	if _, err := Restore(dir); err != nil { // The spare is about to move out.
		return "", err
	}
	if err := move(next, filepath.Join(dir, phaseMovingOut)); err != nil {
		return "", err
	}
	return filepath.Join(dir, name), FinishReplace(dir)
}

// CheckReplaceable refuses a directory whose store or logs cannot be moved within it.
func CheckReplaceable(dir string) error {
	for _, name := range []string{"store", "raft"} {
		if path := filepath.Join(dir, name); raftdir.IsLinkOrMount(path) {
			return fmt.Errorf("%s is a link or a mount point; put its files into a plain folder of that name", path)
		}
	}
	return nil
}

// ReplaceNode is Replace for the unlocked directory of a damaged node, whose successor provision writes.
func ReplaceNode(dir string, damaged Identity, provision func(next string) error) (kept string, _ error) {
	err := locked(dir, func() (err error) {
		if err = checkOwner(dir, damaged); err == nil {
			kept, err = Replace(dir, KeptDamaged, provision)
		}
		return err
	})
	return kept, err
}

// Replacing reports whether a Replace was interrupted after it had begun to change the directory.
func Replacing(dir string) bool {
	return exists(filepath.Join(dir, phaseMovingOut)) || exists(filepath.Join(dir, phaseMovingIn))
}

// FinishReplace completes an interrupted Replace in a locked directory, if there is one.
func FinishReplace(dir string) error {
	err := moveOut(dir)
	if err == nil {
		err = moveIn(dir)
	}
	if err != nil {
		return fmt.Errorf("replacing the content of %s: %w", dir, err)
	}
	return os.RemoveAll(filepath.Join(dir, phaseWriting))
}

// moveOut leaves the identity and the record of a start, so that no release takes the directory for a new one meanwhile.
func moveOut(dir string) error {
	next := filepath.Join(dir, phaseMovingOut)
	if !exists(next) {
		return nil
	}
	kept := keptFolders(next, KeptDamaged, KeptSalvaged)
	if len(kept) != 1 {
		return fmt.Errorf("%s has no folder for the former files", next)
	}
	for _, name := range []string{"store", "raft", recoveryFile} {
		if path := filepath.Join(dir, name); exists(path) {
			if err := move(path, filepath.Join(kept[0], name)); err != nil {
				return err
			}
		}
	}
	return move(next, filepath.Join(dir, phaseMovingIn))
}

func moveIn(dir string) error {
	next := filepath.Join(dir, phaseMovingIn)
	if !exists(next) {
		return nil
	}
	entries, err := os.ReadDir(next)
	for _, e := range entries {
		if err == nil && e.Name() != lockFile { // The directory's own lock file is held.
			err = move(filepath.Join(next, e.Name()), filepath.Join(dir, e.Name()))
		}
	}
	if err == nil && !exists(filepath.Join(dir, "store")) {
		err = errors.Join(os.RemoveAll(filepath.Join(dir, startedFile)), syncPath(dir))
	}
	if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(next), syncPath(dir))
}

// DamagedFolders returns the paths of the folders that ReplaceNode has kept.
func DamagedFolders(dir string) []string { return keptFolders(dir, KeptDamaged) }

func isKept(name string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool {
		stamp, found := strings.CutPrefix(name, prefix)
		_, err := time.Parse(keptTime, stamp)
		return found && err == nil
	})
}

func keptFolders(dir string, prefixes ...string) (paths []string) {
	entries, _ := os.ReadDir(dir) // An unreadable directory fails the caller's next step.
	for _, e := range entries {
		if isKept(e.Name(), prefixes...) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

// exists is also true if the answer is unknown, so that the caller's next step reports the cause.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// move is a durable rename. Tests replace it to interrupt a replacement.
var move = func(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(syncPath(filepath.Dir(to)), syncPath(filepath.Dir(from)))
}

func syncTree(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return syncPath(path)
	})
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
