package embedded

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/fsnotify/fsnotify"

	"skein/internal/files/frames"
	"skein/sqlstate"
)

const (
	// firstLeaseTimeout is how long a server waits for its first client.
	firstLeaseTimeout = 10 * time.Second
	// checkEvery is how often a server looks for its directory and its sockets.
	checkEvery = time.Second
	// acceptPause follows a failure to accept a client, as for lack of descriptors.
	acceptPause = 20 * time.Millisecond
)

// Handler serves the client of one lease on a listener, in the background. stop ends all that the
// client has begun, and returns when that is done. It is called at most once.
type Handler func(net.Listener) (stop func())

// lease is the server's end of a lease.
type lease struct {
	conn   net.Conn
	flight *socket
}

// end closes the connection, after a last line with the cause unless that is nil.
func (l *lease) end(cause error) {
	if cause != nil {
		_ = failure(cause).write(l.conn) // The client may have gone.
	}
	_ = l.conn.Close()
}

// Serve grants leases. It returns nil when the last lease has ended, or if no first client connects in time. It fails
// when ctx ends, or with ErrDirectoryGone. No lease is granted after it returns. The last client's connection stays
// open until Close, so that the client can wait for the directory's release.
func (s *Server) Serve(ctx context.Context, log *slog.Logger, handle Handler) (err error) {
	defer func() { err = errors.Join(err, s.dir.withdraw(), s.leases.Close()) }()
	address := message{Lease: s.leases.path, Protocol: protocol, PID: os.Getpid(), Version: s.version}
	if err := s.dir.publish(address); err != nil {
		// A user must be able to open a database on a full disk, to drop a table.
		log.Warn("other processes cannot find this server", "error", err)
	}
	arrived, left := make(chan net.Conn), make(chan *lease)
	s.tasks.Go(func() { s.accept(log, arrived) })
	changed := s.watch(log)
	first, ticker := time.After(firstLeaseTimeout), time.NewTicker(checkEvery)
	defer ticker.Stop()
	for {
		var conn net.Conn
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-first:
			return nil
		case l := <-left:
			if len(s.held) == 1 {
				return nil
			}
			delete(s.held, l)
			l.end(nil)
			continue
		case conn = <-arrived:
		case <-changed:
		case <-ticker.C:
		}
		if err := errors.Join(s.Check(), s.restoreSockets(log, conn == nil)); err != nil {
			if conn != nil {
				_ = conn.Close() // Its client starts another server.
			}
			return err
		}
		if conn != nil && s.grant(conn, handle, left) {
			first = nil
		}
	}
}

func (s *Server) accept(log *slog.Logger, arrived chan<- net.Conn) {
	for failing := false; ; {
		conn, err := s.leases.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			if !failing {
				log.Error("accepting a client failed, will retry", "error", err)
			}
			failing = true
			time.Sleep(acceptPause)
			continue
		}
		select {
		case arrived <- conn:
			failing = false
		case <-s.stopped:
			_ = conn.Close() // Its client starts another server.
		}
	}
}

// grant makes a connection a lease, and sends that to left when its client has gone and its work has ended.
func (s *Server) grant(conn net.Conn, handle Handler, left chan<- *lease) bool {
	s.granted++
	flight, err := listen(filepath.Join(s.sockets.path, strconv.FormatInt(int64(s.granted), 36)))
	l := &lease{conn, flight}
	if err != nil {
		l.end(sqlstate.New(sqlstate.TooManyRequests, "the server of %s cannot take another connection: %w", s.dir.path, err))
		return false
	}
	s.held[l] = true
	stop := handle(flight)
	greeting := message{Protocol: protocol, Flight: flight.path, Frames: frames.SocketOf(flight.path), Scans: true, PID: os.Getpid(), Version: s.version, Log: s.log.path}
	s.tasks.Go(func() {
		if greeting.write(conn) == nil {
			_, _ = io.Copy(io.Discard, conn) // Any error ends the lease too.
		}
		select {
		case <-s.stopped: // The database has closed, or must not be touched.
			return
		default:
		}
		stop()
		_ = flight.Close() // If a socket file stays, it is deleted with the directory.
		_ = os.Remove(greeting.Frames)
		select {
		case left <- l:
		case <-s.stopped:
		}
	})
	return true
}

// restoreSockets recreates what a cleaner of temporary files has deleted: the directory and, if all is set, the
// sockets. It fails only if another owner has taken the directory's name.
func (s *Server) restoreSockets(log *slog.Logger, all bool) error {
	err := s.sockets.restore()
	if errors.Is(err, errNotPrivate) {
		return fmt.Errorf("the server has lost its sockets: %w", err)
	}
	if err == nil && all {
		err = s.leases.restore()
		for l := range s.held {
			err = errors.Join(err, l.flight.restore())
		}
	}
	if err != nil {
		log.Warn("replacing a deleted socket failed, will retry", "error", err)
	}
	return nil
}

// watch returns a channel that gets a value soon after the data directory or one of its entries was
// deleted or moved. Without the system's notifications, the periodic check finds that out.
func (s *Server) watch(log *slog.Logger) <-chan struct{} {
	changed := make(chan struct{}, 1)
	w, err := fsnotify.NewWatcher()
	if err == nil {
		if err = w.Add(s.dir.path); err != nil {
			err = errors.Join(err, w.Close())
		}
	}
	if err != nil {
		log.Info("the data directory is not watched", "error", err)
		return changed
	}
	go func() { // Close does not wait for it, because closing a watcher takes Linux many milliseconds.
		defer w.Close()
		for {
			select {
			case <-s.stopped:
				return
			case <-w.Errors:
			case e := <-w.Events:
				if e.Has(fsnotify.Remove|fsnotify.Rename) && len(changed) == 0 {
					changed <- struct{}{}
				}
			}
		}
	}()
	return changed
}
