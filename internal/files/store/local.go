package store

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"skein/internal/files/source"
)

func localEntry(url string, info fs.FileInfo) Entry {
	return Entry{URL: url, Size: info.Size(), Version: strconv.FormatInt(info.ModTime().UnixNano(), 10), Modified: info.ModTime().UnixMilli(), stamp: source.StampOf(info)}
}

// changedSince ignores e.Modified, which a plan does not carry.
func changedSince(e Entry, info fs.FileInfo) bool {
	now := localEntry(e.URL, info)
	return now.Size != e.Size || now.Version != e.Version || e.stamp != source.Stamp{} && e.stamp.Rewritten(now.stamp)
}

func missingHere(url string) error {
	return missing(url).WithHint("The file was removed, or this node does not share the folder with the others.")
}

func (f *fileSystem) existing(url string) (place, error) {
	p, err := f.locate(url, false)
	if err == nil && p.info == nil {
		p.dir.Close()
		return place{}, fs.ErrNotExist
	}
	return p, err
}

func (f *fileSystem) stat(_ context.Context, url string) (Entry, bool, error) {
	p, err := f.existing(url)
	if err != nil {
		return Entry{}, false, localError("read", url, err)
	}
	defer p.dir.Close()
	if !p.info.IsDir() && !p.info.Mode().IsRegular() {
		return Entry{}, false, notAFile(url)
	}
	return localEntry(url, p.info), p.info.IsDir(), nil
}

func (f *fileSystem) list(ctx context.Context, l *listing) error {
	p, err := f.existing(l.folder)
	if err == nil {
		defer p.dir.Close()
		err = f.listFolder(ctx, l, p, "", nil)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err == nil && l.enteredLink && strings.Contains(l.pattern, "**") {
		err = dropRepeats(l)
	}
	return localError("read", l.folder, err)
}

// dropRepeats removes the entries found through a link to a folder, such as "latest", if the listing also has those
// files under their own names.
func dropRepeats(l *listing) error {
	top, err := filepath.EvalSymlinks(l.folder)
	if err != nil {
		return err
	}
	listed := make(map[string]bool, len(l.entries))
	ownName := map[string]string{} // of each folder; one outside the listed folder keeps the link's name
	for _, e := range l.entries {
		listed[e.URL] = true
		folder, _ := path.Split(e.URL)
		if _, known := ownName[folder]; known {
			continue
		}
		real, err := filepath.EvalSymlinks(folder)
		if err != nil {
			return err
		}
		ownName[folder] = folder
		if rest, beneath := strings.CutPrefix(asFolder(real), asFolder(top)); beneath {
			ownName[folder] = l.folder + rest
		}
	}
	l.entries = slices.DeleteFunc(l.entries, func(e Entry) bool {
		folder, name := path.Split(e.URL)
		return ownName[folder] != folder && listed[ownName[folder]+name]
	})
	return nil
}

// listFolder adds the files beneath a place, whose name in the listing is prefix. above
// are the folders that led there.
func (f *fileSystem) listFolder(ctx context.Context, l *listing, p place, prefix string, above []fs.FileInfo) error {
	if slices.ContainsFunc(above, func(a fs.FileInfo) bool { return os.SameFile(a, p.info) }) {
		return nil // a cycle of links
	}
	dir, err := f.enter(p)
	if err != nil {
		return err
	}
	defer dir.Close()
	names, err := dir.Open(".")
	if err != nil {
		return err
	}
	defer names.Close()
	for above = append(above, p.info); ctx.Err() == nil; {
		page, err := names.Readdirnames(1024)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		for _, name := range page {
			// A listing passes over private files, dangling links and files that just went away.
			err := f.listName(ctx, l, place{dir: dir, name: name}, prefix+name, above)
			skipped := errors.Is(err, errPrivate) || errors.Is(err, fs.ErrNotExist) || name == "lost+found" && errors.Is(err, fs.ErrPermission)
			if err != nil && !skipped {
				return localError("list", l.folder+prefix+name, err)
			}
		}
	}
	return ctx.Err()
}

func (f *fileSystem) listName(ctx context.Context, l *listing, p place, name string, above []fs.FileInfo) (err error) {
	l.observe(name)
	selects, enters := l.selects(name), l.enters(name)
	if !selects && !enters {
		return nil
	}
	p.info, err = p.dir.Lstat(p.name)
	if err != nil {
		return err
	}
	isLink := p.info.Mode()&fs.ModeSymlink != 0
	if isLink && !l.linksAsFiles {
		if p, err = f.existing(l.folder + name); err != nil {
			return err
		}
		defer p.dir.Close()
	}
	switch {
	case f.isPrivate(p.info):
		return errPrivate
	case p.info.IsDir() && enters:
		l.enteredLink = l.enteredLink || isLink
		return f.listFolder(ctx, l, p, name+"/", above)
	case selects && (p.info.Mode().IsRegular() || isLink && l.linksAsFiles):
		return l.add(localEntry(l.folder+name, p.info))
	}
	return nil
}

func (f *fileSystem) open(ctx context.Context, e Entry, offset, length int64) (io.ReadCloser, error) {
	e.stamp.AwaitTick()
	p, err := f.existing(e.URL)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, missingHere(e.URL)
	} else if err != nil {
		return nil, localError("read", e.URL, err)
	}
	defer p.dir.Close()
	if !p.info.Mode().IsRegular() {
		return nil, notAFile(e.URL)
	}
	// O_NONBLOCK keeps the call from waiting if a FIFO has just taken the file's name.
	file, err := p.dir.OpenFile(p.name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, localError("read", e.URL, err)
	}
	if info, err := file.Stat(); err != nil || !os.SameFile(info, p.info) || changedSince(e, info) {
		file.Close()
		return nil, changed(e.URL)
	}
	return &localRange{ctx, e, file, io.NewSectionReader(file, offset, length)}, nil
}

type localRange struct {
	ctx     context.Context
	entry   Entry
	file    *os.File
	section *io.SectionReader
}

// Read checks for a change after reading, so that no changed byte is returned.
func (r *localRange) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	n, err := r.section.Read(p)
	switch info, statErr := r.file.Stat(); {
	case statErr != nil:
		return 0, localError("read", r.entry.URL, statErr)
	case changedSince(r.entry, info):
		return 0, changed(r.entry.URL)
	case err != nil && err != io.EOF:
		return n, localError("read", r.entry.URL, err)
	}
	return n, err
}

func (r *localRange) Close() error { return r.file.Close() }

// writable is locate for a name that a regular file may take.
func (f *fileSystem) writable(url string) (place, error) {
	p, err := f.locate(url, true)
	if err == nil && p.info != nil && !p.info.Mode().IsRegular() {
		p.dir.Close()
		if p.info.IsDir() {
			return place{}, notAFile(url).WithHint("End the path with a slash to write into the folder.")
		}
		return place{}, notAFile(url)
	}
	return p, localError("write", url, err)
}

func (f *fileSystem) create(ctx context.Context, url string) (Upload, error) {
	p, err := f.writable(url)
	if err != nil {
		return nil, err
	}
	temporary := fmt.Sprintf(".%.50s.%s.tmp", strings.TrimPrefix(p.name, "."), rand.Text())
	u := &localUpload{ctx: ctx, url: url, place: p, temporary: temporary}
	mode := fs.FileMode(0o666)
	if p.info != nil {
		mode = p.info.Mode().Perm() // a replaced file does not become more readable
	}
	u.file, err = p.dir.OpenFile(u.temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		p.dir.Close()
		return nil, localError("write", url, err)
	}
	return u, nil
}

// localUpload writes a hidden file next to its target, whose name it starts with.
type localUpload struct {
	ctx context.Context
	url string
	place
	temporary string
	file      *os.File
	err       error // of the first failed write
	done      bool
}

func (u *localUpload) Write(p []byte) (n int, err error) {
	if u.err == nil {
		u.err = context.Cause(u.ctx)
	}
	if u.err == nil {
		n, err = u.file.Write(p)
		u.err = localError("write", u.url, err)
	}
	return n, u.err
}

func (u *localUpload) Commit() error {
	defer u.Abort()
	if u.err != nil {
		return u.err
	}
	if err := errors.Join(u.file.Sync(), u.file.Close()); err != nil {
		return localError("write", u.url, err)
	}
	if u.ctx.Err() != nil {
		return context.Cause(u.ctx)
	}
	err := u.dir.Rename(u.temporary, u.name)
	if err == nil {
		err = syncFolder(u.dir)
	}
	return localError("write", u.url, err)
}

func (u *localUpload) Abort() {
	if !u.done {
		u.done = true
		u.file.Close()
		u.dir.Remove(u.temporary) // after Commit, the name is gone
		u.dir.Close()
	}
}

func (f *fileSystem) move(_ context.Context, from, to string) error {
	origin, err := f.existing(from)
	if err != nil {
		return localError("move", from, err)
	}
	defer origin.dir.Close()
	if !origin.info.Mode().IsRegular() {
		return notAFile(from)
	}
	target, err := f.writable(to)
	if err != nil {
		return err
	}
	defer target.dir.Close()
	return localError("write", to, rename(origin, target))
}

// rename moves a file between open folders, which os.Root cannot do.
func rename(origin, target place) error {
	from, err := origin.dir.Open(".")
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := target.dir.Open(".")
	if err != nil {
		return err
	}
	defer to.Close()
	if err := unix.Renameat(int(from.Fd()), origin.name, int(to.Fd()), target.name); err != nil {
		return err
	}
	return syncFolder(target.dir)
}

// remove removes a symbolic link itself, not its target.
func (f *fileSystem) remove(_ context.Context, url string) error {
	parent, err := f.existing(path.Dir(url))
	if err != nil {
		return localError("remove", url, err)
	}
	defer parent.dir.Close()
	dir, err := f.enter(parent)
	if err != nil {
		return localError("remove", url, err)
	}
	defer dir.Close()
	info, err := dir.Lstat(path.Base(url))
	if err == nil && f.isPrivate(info) {
		err = errPrivate
	}
	if err == nil {
		err = dir.Remove(path.Base(url))
	}
	return localError("remove", url, err)
}
