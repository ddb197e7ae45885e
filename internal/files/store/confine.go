package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"skein/sqlstate"
)

// maxLinks bounds the symbolic links in one path, as Linux does.
const maxLinks = 40

// fileSystem is the backend of all local roots. It does not use gocloud's fileblob, which
// follows symbolic links out of its directory.
type fileSystem struct {
	roots   []string          // without symbolic links, ending in a slash
	aliases map[string]string // from a root as it was listed to its entry in roots
	private []string
	marker  string
	cold    coldBuckets
	whole   bool // every path is accessible, and there are no roots
}

func (f *fileSystem) addRoot(folder string) (root, error) {
	listed, err := filepath.Abs(folder)
	if err != nil {
		return root{}, err
	}
	real, err := filepath.EvalSymlinks(listed)
	if err != nil {
		return root{}, fmt.Errorf("%w; create the folder, or remove it from the list", err)
	}
	for above := real; ; above = path.Dir(above) {
		info, err := os.Stat(above)
		if err != nil {
			return root{}, err
		}
		if !info.IsDir() {
			return root{}, fmt.Errorf("%s is not a folder", folder)
		}
		if f.cold.hasFolder(above) {
			return root{}, fmt.Errorf("%s is within the bucket of cold rows, which SQL cannot access as files", folder)
		}
		_, err = os.Lstat(path.Join(above, f.marker))
		if f.isPrivate(info) || f.marker != "" && err == nil {
			return root{}, fmt.Errorf("%s is within the data directory %s", folder, above)
		}
		if above == "/" {
			break
		}
	}
	if f.aliases == nil {
		f.aliases = map[string]string{}
	}
	f.roots = append(f.roots, asFolder(real))
	f.aliases[asFolder(listed)], f.aliases[asFolder(real)] = asFolder(real), asFolder(real)
	return root{asFolder(listed), f}, nil
}

// isPrivate compares files by identity, so that other names for them make no difference.
func (f *fileSystem) isPrivate(info fs.FileInfo) bool {
	isSame := func(name string) bool {
		private, err := os.Stat(name)
		return err == nil && os.SameFile(private, info)
	}
	return slices.ContainsFunc(f.private, isSame) || info.IsDir() && slices.ContainsFunc(f.cold.folders(), isSame)
}

var (
	errOutside = errors.New("outside the roots")
	errPrivate = errors.New("private")
	errRace    = errors.New("the file was replaced while it was opened")
)

// place is a name in an open folder beneath a root. The caller closes the folder.
type place struct {
	dir  *os.Root
	name string      // "." for a root itself
	info fs.FileInfo // nil if nothing has the name; never of a symbolic link
}

// locate finds the place of an absolute path. With create, it makes missing folders.
//
// It opens one folder at a time, relative to the last, and checks what it has opened. A
// concurrent rename or a new link can therefore fail the call, but cannot lead it outside
// the roots or into a private folder. It resolves links itself, because os.Root refuses
// absolute links even if they stay within the root.
func (f *fileSystem) locate(name string, create bool) (place, error) {
	for range maxLinks {
		p, target, err := f.descend(name, create)
		if target == "" {
			return p, err
		}
		name = target
	}
	return place{}, syscall.ELOOP
}

// descend follows a path up to its first symbolic link, and then returns the path that
// results from the link.
func (f *fileSystem) descend(name string, create bool) (p place, target string, err error) {
	at, rest, err := f.start(asFolder(name))
	if err != nil {
		return place{}, "", err
	}
	dir, err := os.OpenRoot(at + ".")
	if err != nil {
		return place{}, "", err
	}
	defer func() {
		if p.dir == nil {
			dir.Close()
		}
	}()
	if f.hasMarker(dir) || f.cold.hasFolder(at) {
		return place{}, "", errPrivate
	}
	for {
		var element string
		if element, rest, _ = strings.Cut(rest, "/"); element == "" {
			element = "."
		}
		if element == f.marker || f.cold.isFolder(path.Join(at, element)) {
			return place{}, "", errPrivate
		}
		info, err := dir.Lstat(element)
		if errors.Is(err, fs.ErrNotExist) && rest == "" {
			return place{dir, element, nil}, "", nil
		}
		if errors.Is(err, fs.ErrNotExist) && create {
			if err = dir.Mkdir(element, 0o777); err == nil || errors.Is(err, fs.ErrExist) {
				if err = syncFolder(dir); err == nil {
					info, err = dir.Lstat(element)
				}
			}
		}
		switch {
		case err != nil:
			return place{}, "", err
		case info.Mode()&fs.ModeSymlink != 0:
			link, err := dir.Readlink(element)
			if err != nil {
				return place{}, "", err
			}
			if path.IsAbs(link) {
				at = "/"
			}
			return place{}, path.Join(at, link, rest), nil
		case f.isPrivate(info):
			return place{}, "", errPrivate
		case rest == "":
			return place{dir, element, info}, "", nil
		}
		next, err := f.enter(place{dir, element, info})
		if err != nil {
			return place{}, "", err
		}
		dir.Close()
		dir, at = next, path.Join(at, element)
	}
}

// start splits a path into the folder at which its descent begins, and the rest.
func (f *fileSystem) start(name string) (folder, rest string, _ error) {
	if f.whole {
		return f.nearest(name)
	}
	var prefix string
	for alias := range f.aliases {
		if strings.HasPrefix(name, alias) && len(alias) > len(prefix) {
			prefix = alias
		}
	}
	if prefix == "" {
		return "", "", errOutside
	}
	return f.aliases[prefix], name[len(prefix):], nil
}

// enter opens the folder at a place.
func (f *fileSystem) enter(p place) (*os.Root, error) {
	if p.info == nil {
		return nil, fs.ErrNotExist
	}
	if !p.info.IsDir() {
		return nil, syscall.ENOTDIR
	}
	dir, err := p.dir.OpenRoot(p.name + "/.") // the dot keeps a FIFO from being opened
	if err != nil {
		return nil, err
	}
	opened, err := dir.Stat(".")
	if err == nil && !os.SameFile(opened, p.info) {
		err = errRace
	}
	if err == nil && f.hasMarker(dir) {
		err = errPrivate
	}
	if err != nil {
		dir.Close()
		return nil, err
	}
	return dir, nil
}

func (f *fileSystem) hasMarker(dir *os.Root) bool {
	_, err := dir.Lstat(f.marker) // fails for an empty name
	return err == nil
}

func syncFolder(dir *os.Root) error {
	f, err := dir.Open(".")
	if err != nil {
		return err
	}
	defer f.Close()
	// Some network file systems cannot sync a folder.
	if err := f.Sync(); err != nil && !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
}

// localError describes a failure with the user's path, and without the targets of links.
func localError(verb, url string, err error) error {
	var known *sqlstate.Error
	var errno syscall.Errno
	switch {
	case err == nil || errors.As(err, &known):
		return err
	case errors.Is(err, errOutside):
		return outside(url).WithDetail("The path has a symbolic link that leaves the roots.")
	case errors.Is(err, errPrivate):
		return sqlstate.New(sqlstate.InsufficientPrivilege, "%s belongs to the server's own files, which file_roots never includes", url)
	case errors.Is(err, fs.ErrNotExist), verb == "read" && (errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ENAMETOOLONG)):
		return missing(url)
	case errors.As(err, &errno):
		err = errno
	}
	code := sqlstate.IOError
	switch errno {
	case syscall.EACCES, syscall.EPERM, syscall.EROFS:
		code = sqlstate.InsufficientPrivilege
	case syscall.ENOSPC, syscall.EDQUOT:
		code = sqlstate.DiskFull
	}
	return sqlstate.New(code, "cannot %s %s: %w", verb, url, err)
}
