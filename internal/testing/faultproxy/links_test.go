//go:build linux

package faultproxy

import (
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// echoing serves connections that answer what they are sent, behind links.
func echoing(t *testing.T) (links *Links, address string) {
	t.Helper()
	listen := func() net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	server, front := listen(), listen()
	links = NewLinks()
	t.Cleanup(func() {
		if err := links.Close(); err != nil {
			t.Error(err)
		}
		if err := server.Close(); err != nil {
			t.Error(err)
		}
	})
	go func() {
		for {
			conn, err := server.Accept()
			if err != nil {
				return
			}
			go func() {
				_, _ = io.Copy(conn, conn) // until either end is gone
				_ = conn.Close()
			}()
		}
	}()
	links.Know("test", os.Getpid())
	links.Serve(front, "server", server.Addr().String())
	return links, front.Addr().String()
}

// says sends a text and reports whether it comes back within a time.
func says(t *testing.T, conn net.Conn, text string, within time.Duration) bool {
	t.Helper()
	if _, err := io.WriteString(conn, text); err != nil {
		return false
	}
	return hears(t, conn, text, within)
}

func hears(t *testing.T, conn net.Conn, text string, within time.Duration) bool {
	t.Helper()
	if err := conn.SetReadDeadline(time.Now().Add(within)); err != nil {
		t.Fatal(err)
	}
	answer := make([]byte, len(text))
	_, err := io.ReadFull(conn, answer)
	return err == nil && string(answer) == text
}

// What one process sends another is held back and comes later, in either
// direction, and connections of the named processes end.
func TestLinks(t *testing.T) {
	t.Parallel()
	const soon, timeout = 50 * time.Millisecond, 20 * time.Second
	links, address := echoing(t)
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }() // broken below
	if !says(t, conn, "open", timeout) {
		t.Fatal("nothing passes")
	}
	for _, way := range [][2]string{{"test", "server"}, {"server", "test"}} {
		links.Cut(way[0], way[1])
		if says(t, conn, "held", soon) {
			t.Errorf("%v is open", way)
		}
		links.Mend(way[0], way[1])
		if !hears(t, conn, "held", timeout) {
			t.Errorf("what was held back from %s to %s is lost", way[0], way[1])
		}
	}
	links.Cut("other", "server")
	if !says(t, conn, "mine", timeout) {
		t.Error("what is done to another process's connections holds up this one's")
	}
	links.Slow("test", "server", soon)
	began := time.Now()
	if !says(t, conn, "late", timeout) || time.Since(began) < soon {
		t.Errorf("a slow link took %v", time.Since(began))
	}
	links.Break("server", "test")
	if says(t, conn, "gone", timeout) {
		t.Error("the connection is not broken")
	}
}
