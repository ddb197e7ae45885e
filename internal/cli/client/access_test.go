package client

import (
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

func TestAddresses(t *testing.T) {
	ann := Access{User: "ann", Password: "p"}
	for _, tc := range []struct {
		addr    string
		access  Access
		refused string
	}{
		{"h:1", Access{}, ""}, {"grpc://h:1", Access{}, ""}, {"grpc+tcp://h:1/", Access{}, ""}, {"grpc+tls://h:1", ann, ""},
		{"127.0.0.1:1", ann, ""}, {"localhost:1", ann, ""}, {"grpc://[::1]:1", ann, ""},
		{"h:1", ann, "unencrypted"}, {"grpc://10.0.0.1:1", ann, "unencrypted"}, {"h:1", Access{User: "ann", Insecure: true}, ""},
		{"a:1,b:2", Access{}, "several servers"}, {"http://h:1", Access{}, "scheme"}, {"grpc://h:1", Access{CA: "ca.pem"}, "contradicts"},
		{"h:1", Access{CA: filepath.Join(t.TempDir(), "none")}, "reading"}, {"127.0.0.1:1", Access{User: "a:b"}, "colon"},
	} {
		c, err := DialAs(tc.addr, tc.access)
		if (err == nil) != (tc.refused == "") || (err != nil && !strings.Contains(err.Error(), tc.refused)) {
			t.Errorf("%s, %+v: %v, want an error with %q", tc.addr, tc.access, err, tc.refused)
		}
		if err == nil {
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		}
	}
}

// A TLS server ends a connection that begins in plain text.
func TestAClosedConnectionSuggestsTLS(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	defer server.Wait()
	defer listener.Close()
	server.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_ = conn.(*net.TCPConn).CloseWrite()
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	})
	c, err := Dial(listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Exec(t.Context(), "SELECT 1"); err == nil || !strings.Contains(err.Error(), "--tls-ca") {
		t.Errorf("got %v", err)
	}
}
