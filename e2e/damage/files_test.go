package damage

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

const blockBytes = 4096

// The ways to damage a file. A folder can only be emptied.
const (
	flipBit   = "bit"
	zeroBlock = "block"
	cutShort  = "cut"
	remove    = "removal"
	empty     = "emptied"
)

// file is a regular file or a folder.
type file struct {
	folder bool
	used   []byte // the content without its trailing zeros, which are mostly room for more
	size   int64
}

// image is the content of a stopped node's directory, by relative path.
type image map[string]file

func capture(t *testing.T, dir string) image {
	t.Helper()
	im := image{}
	harness.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			im[path] = file{folder: true}
		case entry.Type().IsRegular():
			b, err := os.ReadFile(filepath.Join(dir, path))
			im[path] = file{used: bytes.Clone(bytes.TrimRight(b, "\x00")), size: int64(len(b))}
			return err
		}
		return nil
	}))
	return im
}

func (im image) paths() []string { return slices.Sorted(maps.Keys(im)) }

// restore replaces the content of a directory.
func (im image) restore(t *testing.T, dir string) {
	t.Helper()
	harness.NoError(t, os.RemoveAll(dir))
	for _, name := range im.paths() {
		path, f := filepath.Join(dir, name), im[name]
		if f.folder {
			harness.NoError(t, os.MkdirAll(path, 0o700))
			continue
		}
		harness.NoError(t, os.WriteFile(path, f.used, 0o600))
		harness.NoError(t, os.Truncate(path, f.size))
	}
}

var numbers = regexp.MustCompile(`[0-9][0-9A-F]*`)

// kindOf returns a path without its numbers and the host's name, such as "store:N.vlog".
func kindOf(path string) string {
	host, _ := os.Hostname() // Without it, only the names of the cases differ.
	path = strings.Replace(strings.TrimPrefix(path, "worker/"), "raft/"+host, "raft/HOST", 1)
	return strings.ReplaceAll(numbers.ReplaceAllString(path, "N"), "/", ":")
}

// targets returns the paths that a way can damage, by kind.
func (im image) targets(way string) map[string][]string {
	kinds := map[string][]string{}
	for _, path := range im.paths() {
		f := im[path]
		fits := len(f.used) > 0
		switch way {
		case remove:
			fits = !f.folder
		case empty:
			// Without any file, a node is a new one.
			inside := func(other string) bool { return filepath.Dir(other) == path && !im[other].folder }
			fits = path != "." && path != "worker" && slices.ContainsFunc(im.paths(), inside)
		}
		if fits {
			kinds[kindOf(path)] = append(kinds[kindOf(path)], path)
		}
	}
	return kinds
}

// faults returns each kind of file with each way to damage it, as "kind/way".
func (im image) faults() (faults []string) {
	for _, way := range []string{flipBit, zeroBlock, cutShort, remove, empty} {
		for kind := range im.targets(way) {
			faults = append(faults, kind+"/"+way)
		}
	}
	slices.Sort(faults)
	return faults
}

// only returns the faults with some endings, each of which must occur.
func only(t *testing.T, faults []string, endings ...string) (chosen []string) {
	t.Helper()
	for _, ending := range endings {
		i := slices.IndexFunc(faults, func(fault string) bool { return strings.HasSuffix(fault, ending) })
		if i < 0 {
			t.Fatalf("%s is not among %q", ending, faults)
		}
		chosen = append(chosen, faults[i])
	}
	return chosen
}

// damaged returns a copy of the image with a fault, and the damaged path. Of two files of the kind, it takes the larger.
func (im image) damaged(t *testing.T, fault string) (image, string) {
	t.Helper()
	kind, way, _ := strings.Cut(fault, "/")
	rng, paths := random(t.Name()), im.targets(way)[kind]
	path := paths[rng.IntN(len(paths))]
	if other := paths[rng.IntN(len(paths))]; len(im[other].used) > len(im[path].used) {
		path = other
	}
	out, f := maps.Clone(im), im[path]
	at := int(rng.Float64() * float64(len(f.used)))
	t.Logf("seed %d: %s of %s, at byte %d of %d", *seed, way, path, at, len(f.used))
	f.used = bytes.Clone(f.used)
	switch way {
	case flipBit:
		f.used[at] ^= 1 << rng.IntN(8)
	case zeroBlock:
		at -= at % blockBytes
		clear(f.used[at:min(at+blockBytes, len(f.used))])
	case cutShort:
		f.used, f.size = f.used[:at], int64(at)
	case empty:
		maps.DeleteFunc(out, func(other string, _ file) bool { return strings.HasPrefix(other, path+"/") })
	}
	if out[path] = f; way == remove {
		delete(out, path)
	}
	return out, path
}
