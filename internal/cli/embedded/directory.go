package embedded

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"skein/internal/base/abspath"
	"skein/sqlstate"
)

// The files that a server adds to a data directory.
const (
	// lockFile is locked while a server owns the directory. It holds the server's address while the server grants
	// leases.
	lockFile = "embedded.lock"
	logFile  = "embedded.log"
)

const (
	// claimPause is the polling interval for a directory whose server is starting or stopping.
	claimPause = 5 * time.Millisecond
	// claimTimeout bounds the wait for such a server, and socketTimeout that for a missing socket.
	claimTimeout  = 5 * time.Minute
	socketTimeout = 5 * checkEvery
)

// ignored are the entries that a directory may have and still count as empty.
var ignored = []string{"lost+found", ".DS_Store", ".gitignore", ".gitkeep"}

// directory is a data directory that this process has locked.
type directory struct {
	path string // absolute, without symbolic links
	lock *os.File
	info fs.FileInfo // of lock
}

// prepare creates a directory if needed, and returns its real path. It writes nothing to a non-empty directory that is
// not a database.
func prepare(path string, isDatabase func(dir string) (bool, error)) (string, error) {
	path, err := abspath.Of(path)
	if err != nil {
		return "", fmt.Errorf("finding the data directory: %w", err)
	}
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		return "", sqlstate.New(sqlstate.WrongObjectType, "%s is a file, but a Skein database is a directory", path).
			WithHint("Name a new directory. Skein cannot open the files of DuckDB or SQLite; export their tables as Parquet, and read those.")
	}
	if err = os.MkdirAll(filepath.Dir(path), 0o777); err == nil {
		err = os.MkdirAll(path, 0o700)
	}
	if err != nil {
		return "", unusable(path, err)
	}
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", unusable(path, err)
	}
	entries, err := os.ReadDir(real)
	if err != nil {
		return "", unusable(path, err)
	}
	other := slices.IndexFunc(entries, func(e fs.DirEntry) bool { return !slices.Contains(ignored, e.Name()) })
	// The lock file comes first, so the entries of a server that has just begun do not count.
	if _, err := os.Lstat(filepath.Join(real, lockFile)); other < 0 || err == nil {
		return real, nil
	}
	if is, err := isDatabase(real); is || err != nil {
		return real, err
	}
	return "", sqlstate.New(sqlstate.ObjectNotInState, "%s is not a Skein database, and it is not empty: it has %q", path, entries[other].Name()).
		WithHint("Name a new or empty directory for the database. SQL can read the files of any other.")
}

// unusable describes a failure to create or open something in a data directory.
func unusable(path string, err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot open the database %s: %w", path, err).
			WithHint("Skein must be able to write to the directory, even for queries. Change its permissions, or copy it.")
	}
	return sqlstate.New(sqlstate.IOError, "cannot open the database %s: %w", path, err)
}

// claim locks a prepared directory. If a server has it, claim returns that server's lease socket
// instead. It waits for a server that starts or stops.
func claim(ctx context.Context, path, version string) (_ *directory, lease string, _ error) {
	for began, reachable := time.Now(), time.Now(); ; {
		d, other, err := tryClaim(path)
		if d != nil || err != nil {
			return d, "", err
		}
		if other.Lease == "" {
			reachable = time.Now()
		} else if err := checkSocket(other.Lease); err == nil {
			return nil, other.Lease, other.checkVersion(path, version)
		} else if !errors.Is(err, fs.ErrNotExist) || time.Since(reachable) > socketTimeout {
			return nil, "", sqlstate.New(sqlstate.ObjectInUse, "the database %s is open in process %d, whose socket cannot be used: %w", path, other.PID, err).
				WithHint("That process belongs to another user, container or machine. Close its connections, or share the database with skein dev.")
		}
		if time.Since(began) > claimTimeout {
			return nil, "", sqlstate.New(sqlstate.ObjectInUse, "the server of the database %s has been starting or stopping for %s", path, claimTimeout).
				WithHint("See %s.", filepath.Join(path, logFile))
		}
		if !sleep(ctx, claimPause) {
			return nil, "", context.Cause(ctx)
		}
	}
}

// tryClaim returns the locked directory, or else its server's address, which is zero if it has none.
func tryClaim(path string) (_ *directory, other message, _ error) {
	f, err := os.OpenFile(filepath.Join(path, lockFile), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, other, unusable(path, err)
	}
	locked, err := tryLock(f)
	if err == nil && !locked {
		if address, err := readMessage(newReader(f)); err == nil { // It may be half written.
			other = address
		}
		return nil, other, f.Close()
	}
	d := &directory{path: path, lock: f}
	if err == nil {
		d.info, err = f.Stat()
	}
	if err == nil {
		err = d.withdraw() // the address of a server that was killed
	}
	if err != nil {
		return nil, other, unusable(path, errors.Join(err, f.Close()))
	}
	return d, other, nil
}

// tryLock locks a file or directory until it is closed.
func tryLock(f *os.File) (bool, error) {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return false, nil
	}
	return err == nil, err
}

func (m message) checkVersion(path, version string) error {
	if m.Protocol == protocol && m.Version == version {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectInUse, "the database %s is open in Skein %s (process %d), and this is Skein %s", path, m.Version, m.PID, version).
		WithHint("Close the connections of the other version, or use that version.")
}

// publish tells other processes where the server takes leases.
func (d *directory) publish(address message) error {
	if err := d.withdraw(); err != nil {
		return err
	}
	return address.write(io.NewOffsetWriter(d.lock, 0))
}

func (d *directory) withdraw() error { return d.lock.Truncate(0) }

// ErrDirectoryGone says that a data directory was deleted or moved while it was served. Its path may
// be that of another database now, so the process must exit without writing anything more.
var ErrDirectoryGone = errors.New("was deleted or moved while it was open")

// check fails with ErrDirectoryGone if the path no longer leads to the locked directory.
func (d *directory) check() error {
	info, err := os.Lstat(filepath.Join(d.path, lockFile))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || err == nil && !os.SameFile(info, d.info) {
		return sqlstate.New(sqlstate.UndefinedFile, "the database %s %w", d.path, ErrDirectoryGone).
			WithHint("Connect again. Close all connections before you delete or move a database.")
	}
	return nil
}
