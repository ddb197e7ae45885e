package flightproto

import (
	"io"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
)

// gRPC ends a connection at the third ping that comes too early. The pings are raw HTTP/2
// frames, because Go's client cannot send them more often than every 10 s.
func TestServerAcceptsFrequentPings(t *testing.T) {
	const settings, ping, goAway = 4, 6, 7
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(ServerOptions()...)
	defer server.Stop()
	go func() { _ = server.Serve(l) }()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	frame := func(kind, size byte) string {
		return string(append([]byte{0, 0, size, kind, 0, 0, 0, 0, 0}, make([]byte, size)...))
	}
	send := "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(settings, 0)
	for i := range 6 {
		if _, err := io.WriteString(conn, send+frame(ping, 8)); err != nil {
			t.Fatalf("ping %d: %v", i+1, err)
		}
		send = ""
		for header := make([]byte, 9); header[3] != ping; {
			if _, err = io.ReadFull(conn, header); err == nil {
				_, err = io.CopyN(io.Discard, conn, int64(header[1])<<8|int64(header[2]))
			}
			if err != nil || header[3] == goAway {
				t.Fatalf("ping %d was answered with a frame of type %d, %v", i+1, header[3], err)
			}
		}
		time.Sleep(250 * time.Millisecond) // the interval under test
	}
}
