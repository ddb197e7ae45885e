package embedded

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"skein/sqlstate"
)

// tempDir is a temporary directory that only this user can enter. The process keeps it locked, which tells sweep and
// systemd-tmpfiles that it is in use.
type tempDir struct {
	path string
	lock *os.File
}

// tempDirPrefix includes the host name, because a directory lock may not be visible to other machines that share the
// file system.
func tempDirPrefix() string {
	host, _ := os.Hostname() // an empty name works too
	return fmt.Sprintf("skein-embedded-%04x-", uint16(crc32.ChecksumIEEE([]byte(host))))
}

// socketParent matches the folders whose sockets have paths that need no quoting in a URI, and
// that fit the 104 bytes of macOS.
var socketParent = regexp.MustCompile(`^[A-Za-z0-9/._-]{1,58}$`)

// newSocketDirectory makes the directory of a server's sockets.
func newSocketDirectory() (*tempDir, error) {
	var errs []error
	for _, parent := range []string{os.TempDir(), "/tmp", "/var/tmp", os.Getenv("XDG_RUNTIME_DIR")} {
		if filepath.IsAbs(parent) && socketParent.MatchString(parent) {
			s, err := newTempDir(parent)
			if err == nil {
				return s, nil
			}
			errs = append(errs, err)
		}
	}
	return nil, sqlstate.New(sqlstate.IOError, "there is no place for the server's sockets: %w", errors.Join(errs...)).
		WithHint("Set TMPDIR to a short path that you can write to.")
}

func newTempDir(parent string) (*tempDir, error) {
	parent, err := filepath.Abs(parent)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(parent)
	if err != nil {
		return nil, err
	}
	if uid := owner(info); uid != 0 && uid != os.Geteuid() || info.Mode()&0o002 != 0 && info.Mode()&fs.ModeSticky == 0 {
		return nil, fmt.Errorf("other users can replace the contents of %s", parent)
	}
	for {
		path, err := os.MkdirTemp(parent, tempDirPrefix())
		if err != nil {
			return nil, err
		}
		s, err := lockTempDir(path)
		if s != nil {
			return s, nil
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, errors.Join(err, os.Remove(path))
		}
		// Another server's sweep came before the lock.
	}
}

// lockTempDir returns nil if another process has the lock.
func lockTempDir(path string) (*tempDir, error) {
	if err := checkPrivate(path); err != nil {
		return nil, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	s := &tempDir{path, f}
	if locked, err := tryLock(f); !locked || !s.exists() {
		return nil, errors.Join(err, f.Close())
	}
	return s, nil
}

func (s *tempDir) exists() bool {
	held, err := s.lock.Stat()
	if err != nil {
		return false
	}
	named, err := os.Lstat(s.path)
	return err == nil && os.SameFile(held, named)
}

// restore makes the directory again if it was deleted. It fails if something else has taken its name.
func (s *tempDir) restore() error {
	if s.exists() {
		return nil
	}
	if err := os.MkdirAll(s.path, 0o700); err != nil {
		return err
	}
	again, err := lockTempDir(s.path)
	if again == nil {
		return errors.Join(fmt.Errorf("%s was deleted, and cannot be made again", s.path), err)
	}
	s.lock, again.lock = again.lock, s.lock
	return again.lock.Close()
}

func (s *tempDir) remove() (err error) {
	if s.exists() {
		err = os.RemoveAll(s.path)
	}
	return errors.Join(err, s.lock.Close())
}

func owner(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

var errNotPrivate = errors.New("is not a directory that only this user can enter")

// checkPrivate fails unless path is a directory, and no link to one, that only this user can enter.
func checkPrivate(path string) error {
	info, err := os.Lstat(path)
	if err == nil && (!info.IsDir() || owner(info) != os.Geteuid() || info.Mode().Perm() != 0o700) {
		err = fmt.Errorf("%s %w", path, errNotPrivate)
	}
	return err
}

// checkSocket fails unless path exists in a private directory.
func checkSocket(path string) error {
	if err := checkPrivate(filepath.Dir(path)); err != nil {
		return err
	}
	_, err := os.Lstat(path)
	return err
}

// sweep deletes the directories in parent that dead servers of this user have left. What it
// cannot delete stays for the next server.
func sweep(parent string, stop <-chan struct{}) {
	dir, err := os.Open(parent)
	if err != nil {
		return
	}
	defer dir.Close()
	for prefix := tempDirPrefix(); err == nil; {
		var names []string
		names, err = dir.Readdirnames(1024)
		for _, name := range names {
			if !strings.HasPrefix(name, prefix) {
				continue
			}
			if s, _ := lockTempDir(filepath.Join(parent, name)); s != nil {
				_ = s.remove()
			}
		}
		select {
		case <-stop:
			return
		default:
		}
	}
}

// cleaner is a shell that deletes directories if this process dies.
type cleaner struct {
	cmd   *exec.Cmd
	alive io.WriteCloser
}

func startCleaner(paths []string) (*cleaner, error) {
	cmd := exec.Command("/bin/sh", append([]string{"-c", `read -r line || command -p rm -rf -- "$@"`, "skein-cleaner"}, paths...)...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = "/", []string{}, &syscall.SysProcAttr{Setpgid: true}
	alive, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	return &cleaner{cmd, alive}, cmd.Start()
}

// dismiss stops the cleaner without deleting anything.
func (c *cleaner) dismiss() {
	_, _ = io.WriteString(c.alive, "\n") // It may have been killed.
	_ = c.cmd.Wait()
}
