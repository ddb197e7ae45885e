package embedded

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skein/sqlstate"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func config(data, version string) Config {
	return Config{Data: data, Version: version, IsDatabase: func(string) (bool, error) { return false, nil }}
}

// testServer answers "hello" on the socket of each lease.
type testServer struct {
	*Server
	stops atomic.Int32
	done  chan struct{} // closed after Close
}

func serve(t *testing.T, data string) *testServer {
	t.Helper()
	server, _, err := Claim(t.Context(), config(data, "1"))
	must(t, err)
	s := &testServer{Server: server, done: make(chan struct{})}
	go func() {
		defer close(s.done)
		err := s.Serve(t.Context(), slog.New(slog.DiscardHandler), func(l net.Listener) func() {
			go func() {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					_, _ = io.WriteString(conn, "hello")
					_ = conn.Close()
				}
			}()
			return func() { s.stops.Add(1) }
		})
		if err := s.Close(err); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() { <-s.done })
	return s
}

func (s *testServer) lease(t *testing.T) *Lease {
	t.Helper()
	l, err := take(t.Context(), s.leases.path)
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func awaitHello(t *testing.T, path string) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(5 * time.Millisecond) {
		conn, err := net.Dial("unix", path)
		if err == nil {
			defer conn.Close()
			if text, err := io.ReadAll(conn); string(text) != "hello" {
				t.Fatalf("%q, %v", text, err)
			}
			return
		}
		if time.Since(began) > time.Minute {
			t.Fatal(err)
		}
	}
}

func TestOnlyTheLastLeaseEndsTheServer(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "a b%20?#", strings.Repeat("long", 50))
	s := serve(t, dir)
	first, second := s.lease(t), s.lease(t)
	link := filepath.Join(t.TempDir(), "link")
	must(t, os.Symlink(dir, link))
	if _, other, err := Claim(t.Context(), config(link+"/.", "1")); other != s.leases.path || err != nil {
		t.Errorf("another spelling leads to %q, %v", other, err)
	}
	if _, _, err := Claim(t.Context(), config(dir, "2")); sqlstate.CodeOf(err) != sqlstate.ObjectInUse || !strings.Contains(err.Error(), "open in Skein 1") {
		t.Errorf("another version: %v", err)
	}
	for path, want := range map[string]os.FileMode{dir: 0o700, s.sockets.path: 0o700, s.leases.path: 0o600, first.Flight: 0o600} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v, %v", path, info, err)
		}
	}
	must(t, first.Close())
	if _, err := os.Lstat(first.Flight); s.stops.Load() != 1 || err == nil {
		t.Errorf("%d leases have ended, and the socket's error is %v", s.stops.Load(), err)
	}
	awaitHello(t, second.Flight)
	must(t, second.Close())
	if _, err := os.Lstat(s.sockets.path); err == nil {
		t.Error("the sockets are still there")
	}
	again, other, err := Claim(t.Context(), config(dir, "2"))
	if again == nil {
		t.Fatalf("the directory is not free: %q, %v", other, err)
	}
	must(t, again.Close(nil))
}

func TestDeletedSocketsReturn(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := serve(t, dir)
	l := s.lease(t)
	must(t, os.Rename(s.sockets.path, s.sockets.path+"-cleaned"))
	must(t, os.RemoveAll(s.sockets.path+"-cleaned"))
	if _, other, err := Claim(t.Context(), config(dir, "1")); other != s.leases.path || err != nil {
		t.Errorf("%q, %v", other, err)
	}
	awaitHello(t, l.Flight)
	awaitHello(t, s.lease(t).Flight)
}

func TestSocketsThatOthersCanReachAreRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := serve(t, dir)
	s.lease(t)
	must(t, os.Chmod(s.sockets.path, 0o755))
	if _, _, err := Claim(t.Context(), config(dir, "1")); !errors.Is(err, errNotPrivate) {
		t.Error(err)
	}
	open := t.TempDir()
	must(t, os.Chmod(open, 0o777))
	if _, err := newTempDir(open); err == nil {
		t.Error("a folder that anybody can change is used")
	}
}

func TestMovedDirectoryEndsTheLeases(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "db")
	l := serve(t, dir).lease(t)
	must(t, os.Rename(dir, dir+"2"))
	if err := l.Cause(); sqlstate.CodeOf(err) != sqlstate.UndefinedFile || strings.Count(err.Error(), "SQLSTATE") != 1 {
		t.Error(err)
	}
}

func TestClaimWaitsForAServerThatHasNoAddress(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	starting, _, err := Claim(t.Context(), config(dir, "1"))
	must(t, err)
	defer func() { must(t, starting.Close(nil)) }()
	ctx, cancel := context.WithTimeout(t.Context(), 4*claimPause)
	defer cancel()
	if _, other, err := Claim(ctx, config(dir, "1")); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("%q, %v", other, err)
	}
}

func TestSweepDeletesOnlyWhatDeadServersLeft(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	live, err := newTempDir(parent)
	must(t, err)
	defer func() { must(t, live.remove()) }()
	dead, err := newTempDir(parent)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dead.path, "rows"), nil, 0o600))
	must(t, dead.lock.Close())
	other, link := filepath.Join(parent, "other"), filepath.Join(parent, tempDirPrefix()+"link")
	must(t, errors.Join(os.Mkdir(other, 0o700), os.Symlink(other, link)))
	for began := time.Now(); ; { // A child of another test has the lock between its fork and its exec.
		sweep(parent, nil)
		if _, err := os.Lstat(dead.path); err != nil {
			break
		} else if time.Since(began) > time.Minute {
			t.Fatal("it stays")
		}
	}
	if left, err := os.ReadDir(parent); len(left) != 3 {
		t.Error(left, err)
	}
}

func TestLogIsBounded(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), logFile)
	l, err := openLog(path)
	must(t, err)
	for i := range 10 {
		_, err := l.Write(bytes.Repeat([]byte{byte('0' + i)}, maxLogBytes/3))
		must(t, err)
	}
	must(t, l.close())
	for name, want := range map[string]string{path: "99", path + ".1": "68"} {
		text, err := os.ReadFile(name)
		if err != nil || len(text) > maxLogBytes || string([]byte{text[0], text[len(text)-1]}) != want {
			t.Errorf("%s has %d bytes: %v", name, len(text), err)
		}
	}
}
