package pgserver

import (
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/sqlstate"
)

func startupBody(words ...string) []byte {
	return append(binary.BigEndian.AppendUint32(nil, pgproto3.ProtocolVersion30), strings.Join(append(words, "\x00"), "\x00")...)
}

func TestParseStartup(t *testing.T) {
	got, err := parseStartup(startupBody("TimeZone", "UTC", "user", "ann", "options", ` -c a=1  -cb=x\ y\\ --c-d==-`, "replication", "OFF", "_pq_.x", "", "database", "d"))
	want := startup{pgproto3.ProtocolVersion30, "ann", "d", [][2]string{{"a", "1"}, {"b", `x y\`}, {"c_d", "=-"}, {"TimeZone", "UTC"}}, []string{"_pq_.x"}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
	for body, code := range map[string]sqlstate.Code{
		string(startupBody()):                                         sqlstate.InvalidAuthorization,
		string(startupBody("user")):                                   sqlstate.ProtocolViolation,
		string(startupBody("user", "\xff")):                           sqlstate.ProtocolViolation,
		"\x00\x03\x00\x00user\x00ann\x00":                             sqlstate.ProtocolViolation,
		"\x00\x02\x00\x00":                                            sqlstate.FeatureNotSupported,
		string(startupBody("user", "ann", "replication", "database")): sqlstate.FeatureNotSupported,
		string(startupBody("user", "ann", "options", "-c")):           sqlstate.SyntaxError,
		string(startupBody("user", "ann", "options", "-c a")):         sqlstate.SyntaxError,
		string(startupBody("user", "ann", "options", "a=1")):          sqlstate.SyntaxError,
	} {
		if _, err := parseStartup([]byte(body)); sqlstate.CodeOf(err) != code {
			t.Errorf("%q: %v, want %s", body, err, code)
		}
	}
}

func FuzzParseStartup(f *testing.F) {
	f.Add(startupBody("user", "ann", "options", `-c a=b\ c --d=e`))
	f.Fuzz(func(t *testing.T, body []byte) {
		if len(body) < 4 {
			return
		}
		if asked, err := parseStartup(body); sqlstate.CodeOf(err) == sqlstate.InternalError || err == nil && asked.user == "" {
			t.Errorf("%+v, %v", asked, err)
		}
	})
}

// listenWithoutEngine serves connections that do not get as far as the login. It returns what opens one.
func listenWithoutEngine(t *testing.T, adjust func(*Server)) (dial func() net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := New(Config{Logger: slog.New(slog.DiscardHandler)})
	adjust(s)
	served := make(chan error)
	go func() { served <- s.Serve(l, nil) }()
	t.Cleanup(func() {
		s.Stop(t.Context())
		if clients, pending := s.Connections(); <-served != nil || clients+pending != 0 {
			t.Errorf("%d clients and %d other connections remain", clients, pending)
		}
	})
	return func() net.Conn {
		socket, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = socket.Close() })
		_ = socket.SetDeadline(time.Now().Add(time.Minute))
		return socket
	}
}

// answerTo sends bytes, and returns all that comes until the server closes the connection.
func answerTo(t *testing.T, socket net.Conn, sent string) string {
	t.Helper()
	_, _ = io.WriteString(socket, sent) // The read reports a failure.
	answer, err := io.ReadAll(socket)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the connection stays open")
	}
	return string(answer)
}

func TestBeforeTheLogin(t *testing.T) {
	dial := listenWithoutEngine(t, func(*Server) {})
	const ssl, gss = "\x00\x00\x00\x08\x04\xd2\x16\x2f", "\x00\x00\x00\x08\x04\xd2\x16\x30"
	for sent, want := range map[string][2]string{
		gss + ssl + ssl:    {"NNE", "C0A000"},
		"GET ":             {"E", "C08P01"},
		"\x00\x00\x00\x04": {"E", "C08P01"},
		"\x00\x00\x27\x15": {"E", "C08P01"},
	} {
		if got := answerTo(t, dial(), sent); !strings.HasPrefix(got, want[0]) || !strings.Contains(got, want[1]) {
			t.Errorf("%q is answered with %q", sent, got)
		}
	}
	if got := answerTo(t, dial(), "\x00\x00\x00\x10\x04\xd2\x16\x2e12345678"); got != "" {
		t.Errorf("a cancel request is answered with %q", got)
	}
}

func TestSilentConnectionsEnd(t *testing.T) {
	answerTo(t, listenWithoutEngine(t, func(s *Server) { s.loginTimeout = time.Millisecond })(), "\x00\x00")

	dial := listenWithoutEngine(t, func(s *Server) { s.loginTimeout, s.maxPending, s.pendingTimeout = time.Hour, 2, 0 })
	oldest, second, third := dial(), dial(), dial()
	answerTo(t, oldest, "")
	for _, socket := range []net.Conn{second, third} {
		if got := answerTo(t, socket, "GET "); !strings.Contains(got, "C08P01") {
			t.Errorf("a later connection is answered with %q", got)
		}
	}
}
