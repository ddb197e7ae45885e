package embedded

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"

	"skein/sqlstate"
)

// InMemory names a database that no other process finds, and that is deleted with its server.
const InMemory = ":memory:"

// Config describes the database of a Server.
type Config struct {
	Data    string // a directory, or InMemory
	Version string // Clients share only a server of their own version.
	// IsDatabase reports whether a directory with entries is a database that no embedded server has
	// opened yet. Its error refuses the directory.
	IsDatabase func(dir string) (bool, error)
}

// Server owns a data directory and the sockets of its clients.
type Server struct {
	version string
	dir     *directory
	log     *boundedLog
	sockets *tempDir
	memory  *tempDir // nil unless the database is InMemory
	leases  *socket
	cleaner *cleaner // nil if there is no shell

	held    map[*lease]bool // Only Serve and then Close use it.
	granted int
	stopped chan struct{} // closed by Close
	tasks   sync.WaitGroup
}

// Claim makes this process the server of a database. If another embedded server has it, Claim returns
// that server's lease socket instead. The caller must Close the Server.
func Claim(ctx context.Context, c Config) (_ *Server, other string, err error) {
	s := &Server{version: c.Version, held: map[*lease]bool{}, stopped: make(chan struct{})}
	if other, err = s.open(ctx, c); other != "" || err != nil {
		return nil, other, errors.Join(err, s.Close(nil))
	}
	return s, "", nil
}

func (s *Server) open(ctx context.Context, c Config) (other string, err error) {
	var temporary []string
	if c.Data == InMemory {
		s.memory, err = newTempDir(os.TempDir())
		if err != nil {
			return "", sqlstate.New(sqlstate.IOError, "cannot make the temporary directory of %s: %w", InMemory, err).
				WithHint("Set TMPDIR to a directory of your own.")
		}
		c.Data, temporary = s.memory.path, []string{s.memory.path}
	}
	path, err := prepare(c.Data, c.IsDatabase)
	if err != nil {
		return "", err
	}
	s.dir, other, err = claim(ctx, path, c.Version)
	if s.dir == nil {
		return other, err
	}
	log, err := openLog(filepath.Join(path, logFile))
	if err != nil {
		return "", unusable(path, err)
	}
	s.log = log
	s.sockets, err = newSocketDirectory()
	if err != nil {
		return "", err
	}
	temporary = append(temporary, s.sockets.path)
	if cleaner, err := startCleaner(temporary); err == nil { // Without a cleaner, the next server's sweep deletes the directories.
		s.cleaner = cleaner
	}
	s.tasks.Go(func() {
		for i, path := range temporary {
			if parent := filepath.Dir(path); i == 0 || parent != filepath.Dir(temporary[0]) {
				sweep(parent, s.stopped)
			}
		}
	})
	leases, err := listen(filepath.Join(s.sockets.path, "lease"))
	if err == nil {
		s.leases = leases
	}
	return "", err
}

// Dir is the absolute path of the data directory.
func (s *Server) Dir() string { return s.dir.path }

// Private lists the files of the Server in the data directory.
func (s *Server) Private() []string { return []string{s.dir.lock.Name(), s.log.path} }

// Log is where the process logs. It keeps the last one or two MiB.
func (s *Server) Log() io.Writer { return s.log }

// Check fails with ErrDirectoryGone if the data directory was deleted or moved. It is safe for concurrent use.
func (s *Server) Check() error { return s.dir.check() }

// Close releases the directory, and deletes the temporary files. Call it after the database has closed.
// It tells the remaining clients the cause, unless that is nil, and then ends their leases.
func (s *Server) Close(cause error) error {
	var errs []error
	close(s.stopped)
	if s.leases != nil {
		errs = append(errs, s.leases.Close())
	}
	if s.log != nil {
		errs = append(errs, s.log.close())
	}
	for _, temporary := range []*tempDir{s.sockets, s.memory} {
		if temporary != nil {
			errs = append(errs, temporary.remove())
		}
	}
	if s.cleaner != nil && errors.Join(errs...) == nil {
		s.cleaner.dismiss()
	}
	if s.dir != nil {
		errs = append(errs, s.dir.lock.Close())
	}
	for l := range s.held {
		l.end(cause)
	}
	if cause == nil { // Otherwise a lease may be waiting for a database that hangs.
		s.tasks.Wait()
	}
	return errors.Join(errs...)
}
