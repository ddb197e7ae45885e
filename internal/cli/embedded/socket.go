package embedded

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"sync"
)

// socket is a listener that can replace its file, which a cleaner of temporary files may delete.
type socket struct {
	path string

	mu       sync.Mutex
	listener *net.UnixListener
	closed   bool
}

func listen(path string) (*socket, error) {
	s := &socket{path: path}
	return s, s.restore()
}

// restore creates the file if it is missing.
func (s *socket) restore() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := os.Lstat(s.path); s.closed || s.listener != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: s.path, Net: "unix"})
	if err != nil {
		return err
	}
	if err := os.Chmod(s.path, 0o600); err != nil {
		return errors.Join(err, l.Close())
	}
	old := s.listener
	s.listener = l
	if old == nil {
		return nil
	}
	old.SetUnlinkOnClose(false)
	return old.Close()
}

func (s *socket) current() *net.UnixListener {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.listener
}

// Accept implements net.Listener.
func (s *socket) Accept() (net.Conn, error) {
	for {
		l := s.current()
		if conn, err := l.Accept(); err == nil || l == s.current() {
			return conn, err
		}
	}
}

// Close implements net.Listener. It deletes the file, and may be called again.
func (s *socket) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	return s.listener.Close()
}

// Addr implements net.Listener.
func (s *socket) Addr() net.Addr { return s.current().Addr() }
