package rawconn

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

func pair(t *testing.T) (client, server net.Conn) {
	t.Helper()
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := Listener(plain, time.Minute)
	defer l.Close()
	if client, err = Dial(t.Context(), l.Addr().String(), time.Minute); err == nil {
		server, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = client.Close(), server.Close() })
	return client, server
}

// The data exceeds the sockets' buffers, so both ends have to wait.
func TestAllBytesArriveBeforeTheEnd(t *testing.T) {
	client, server := pair(t)
	data := make([]byte, 24<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails
	sent := make(chan error, 1)
	go func() {
		_, empty := client.Write(nil)
		_, err := client.Write(data)
		sent <- errors.Join(empty, err, client.Close())
	}()
	if n, err := server.Read(nil); n != 0 || err != nil {
		t.Errorf("an empty read: %d, %v", n, err)
	}
	got, err := io.ReadAll(server)
	if err = errors.Join(err, <-sent); err != nil || !bytes.Equal(got, data) {
		t.Errorf("%d bytes arrived: %v", len(got), err)
	}
}

func TestErrorsAreThoseOfPackageNet(t *testing.T) {
	expect := func(op string, err, want error) {
		t.Helper()
		if failure, ok := errors.AsType[*net.OpError](err); !ok || failure.Op != op || !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", op, err, want)
		}
	}
	client, _ := pair(t)
	if err := client.SetDeadline(time.Now().Add(100 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	const size = 64 << 20
	n, err := client.Write(make([]byte, size))
	if expect("write", err, os.ErrDeadlineExceeded); n == size {
		t.Error("all bytes were written")
	}
	_, err = client.Read(make([]byte, 1))
	expect("read", err, os.ErrDeadlineExceeded)

	client, server := pair(t)
	if _, err := client.Write([]byte("unread")); err != nil {
		t.Fatal(err)
	}
	if _, err := server.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	interrupted := make(chan error)
	go func() { _, err := client.Read(make([]byte, 1)); interrupted <- err }()
	_ = server.Close() // With unread bytes, this resets the connection.
	expect("read", <-interrupted, syscall.ECONNRESET)

	client, _ = pair(t)
	go func() { _, err := client.Read(make([]byte, 1)); interrupted <- err }()
	_ = client.Close()
	expect("read", <-interrupted, net.ErrClosed)
}
