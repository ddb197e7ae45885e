package pgserver

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/gateway/internal/effects"
	"skein/gateway/system"
	"skein/sqlstate"
)

const (
	// maxLoginMessage bounds a message of a client that has not logged in, as in PostgreSQL.
	maxLoginMessage = 10_000

	// The codes that take the place of a protocol version.
	cancelRequest = 1234<<16 | 5678
	sslRequest    = 1234<<16 | 5679
	gssEncRequest = 1234<<16 | 5680

	// tlsHandshake is the first byte of a TLS connection. No startup message is long enough to begin with it.
	tlsHandshake = 0x16
)

// startup is what a startup message asks for.
type startup struct {
	version        uint32
	user, database string
	// settings are names and values, in the order in which they apply.
	settings [][2]string
	// unknown are the names of the protocol extensions, none of which is supported.
	unknown []string
}

// open takes a connection through the startup phase. It leaves c without a session for a cancel request.
//
// The phase reads exactly the bytes of each message. So bytes that follow an SSLRequest in the clear
// are never taken for a message: they fail the TLS handshake.
func (s *Server) open(c *client, secure *tls.Config) error {
	ctx, cancel := context.WithTimeout(s.life, s.loginTimeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	if err := c.socket.SetDeadline(deadline); err != nil {
		return err
	}
	host, _, _ := net.SplitHostPort(c.socket.RemoteAddr().String())
	body, certificate, err := negotiate(c, secure)
	if err != nil {
		return err
	}
	if binary.BigEndian.Uint32(body) == cancelRequest { // Many clients always send a cancel request without TLS.
		s.cancel(body, host)
		return nil
	}
	asked, err := parseStartup(body)
	if err != nil {
		return err
	}
	if asked.version > pgproto3.ProtocolVersion32 || len(asked.unknown) > 0 {
		// Despite the field's name, PostgreSQL sends the whole version, and libpq expects it.
		asked.version = min(asked.version, pgproto3.ProtocolVersion32)
		if err := send(c.socket, &pgproto3.NegotiateProtocolVersion{NewestMinorProtocol: asked.version, UnrecognizedOptions: asked.unknown}); err != nil {
			return err
		}
	}
	if _, encrypted := c.socket.(*tls.Conn); secure != nil && !encrypted {
		err := sqlstate.New(sqlstate.InvalidAuthorization, "this gateway requires TLS").WithHint("Connect with sslmode=verify-full, or with sslmode=require.")
		if s.cfg.Auth != nil {
			return s.cfg.Auth.Refuse(ctx, asked.user, host, err)
		}
		return err
	}
	if s.cfg.Engine.Draining() {
		return sqlstate.New(sqlstate.CannotConnectNow, "the gateway is stopping").WithHint("Connect to another gateway, or retry later.")
	}
	if err := s.cfg.Started(); err != nil {
		return sqlstate.New(sqlstate.CannotConnectNow, "the gateway is starting: %v", err).WithHint("Retry in a moment.")
	}
	id, err := s.logIn(ctx, c.socket, asked.user, host, certificate)
	if err != nil {
		return err
	}
	// A client without a configured database sends its user name instead. Tools that list the databases connect to
	// postgres.
	if !slices.Contains([]string{system.Catalog, "", asked.user, "postgres"}, asked.database) {
		return sqlstate.New(sqlstate.InvalidCatalogName, "database %q does not exist", asked.database).
			WithHint("Connect to the database %s, which is the only one. Schemas keep applications apart.", system.Catalog)
	}
	s.register(c, asked.version)
	socket := describeSocket(c.socket)
	session, err := s.cfg.Engine.ConnectPostgres(effects.With(ctx, &c.effects), id, host, socket, c.processID, asked.settings)
	if err != nil {
		return sessionRefusal(err)
	}
	c.activity.open(socket)
	s.mu.Lock()
	c.session = session
	s.mu.Unlock()
	session.Publish(c)
	if err := send(c.socket, &pgproto3.AuthenticationOk{}, &pgproto3.BackendKeyData{ProcessID: c.processID, SecretKey: c.secret}); err != nil {
		return err
	}
	return c.socket.SetDeadline(time.Time{})
}

// negotiate answers the requests for encryption, and returns the body of the message that follows them. If the client
// starts TLS, negotiate replaces its socket and returns the server's certificate.
func negotiate(c *client, secure *tls.Config) (body []byte, certificate *tls.Certificate, err error) {
	for askedTLS, askedGSS := false, false; ; {
		var head [4]byte
		if _, err := io.ReadFull(c.socket, head[:]); err != nil {
			return nil, nil, err
		}
		if head[0] == tlsHandshake && !askedTLS && !askedGSS {
			if secure == nil {
				return nil, nil, errors.New("the client begins with TLS, and the gateway has no certificate")
			}
			if certificate, err = startTLS(c, &replayed{c.socket, head[:]}, secure); err != nil {
				return nil, nil, err
			}
			if c.socket.(*tls.Conn).ConnectionState().NegotiatedProtocol != ALPN {
				return nil, nil, sqlstate.New(sqlstate.ProtocolViolation, "a connection that begins with TLS must name the ALPN protocol %s", ALPN)
			}
			askedTLS, askedGSS = true, true
			continue
		}
		if body, err = readBody(c.socket, head[:], 4, maxLoginMessage); err != nil {
			return nil, nil, err
		}
		switch code := binary.BigEndian.Uint32(body); {
		case code == sslRequest && !askedTLS && secure != nil:
			askedTLS, askedGSS = true, true
			if _, err = c.socket.Write([]byte{'S'}); err == nil {
				certificate, err = startTLS(c, c.socket, secure)
			}
		case code == sslRequest && !askedTLS:
			askedTLS = true
			_, err = c.socket.Write([]byte{'N'})
		case code == gssEncRequest && !askedGSS:
			askedGSS = true
			_, err = c.socket.Write([]byte{'N'})
		default:
			return body, certificate, nil
		}
		if err != nil {
			return nil, nil, err
		}
	}
}

// startTLS performs the TLS handshake. It returns the certificate that was used, because the certificate files may be
// reloaded at any time.
func startTLS(c *client, socket net.Conn, secure *tls.Config) (certificate *tls.Certificate, err error) {
	own := secure.Clone()
	own.SessionTicketsDisabled = true // A resumed session has no certificate to bind a login to.
	own.GetCertificate = func(hello *tls.ClientHelloInfo) (_ *tls.Certificate, err error) {
		certificate, err = secure.GetCertificate(hello)
		return certificate, err
	}
	encrypted := tls.Server(socket, own)
	if err := encrypted.Handshake(); err != nil {
		return nil, err
	}
	c.socket = encrypted
	return certificate, nil
}

// replayed is a socket whose first bytes were read already.
type replayed struct {
	net.Conn
	first []byte
}

func (r *replayed) Read(p []byte) (int, error) {
	if len(r.first) == 0 {
		return r.Conn.Read(p)
	}
	n := copy(p, r.first)
	r.first = r.first[n:]
	return n, nil
}

// readBody reads the body of a message before the login, given the four bytes of the message's length.
func readBody(socket io.Reader, length []byte, least, most int64) ([]byte, error) {
	n := int64(binary.BigEndian.Uint32(length)) - 4
	if n < least || n > most {
		hint := "This port serves PostgreSQL's protocol. Flight SQL and HTTP have other ports."
		if most > maxLoginMessage {
			hint = "If the password is a token, have the provider put fewer groups into it."
			if n <= 16*most { // Closing with unread bytes resets the connection, and the client may lose the error.
				_, _ = io.CopyN(io.Discard, socket, n)
			}
		}
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a message before the login has a length of %d bytes, and %d to %d are possible", n, least, most).WithHint("%s", hint)
	}
	body := make([]byte, n)
	_, err := io.ReadFull(socket, body)
	return body, err
}

// send writes messages at once.
func send(socket io.Writer, messages ...pgproto3.BackendMessage) (err error) {
	var out []byte
	for _, m := range messages {
		if out, err = m.Encode(out); err != nil {
			return err
		}
	}
	_, err = socket.Write(out)
	return err
}

// parseStartup reads the body of a startup message. pgproto3 would lose the order of the parameters,
// and refuse later minor versions.
func parseStartup(body []byte) (asked startup, err error) {
	asked.version = binary.BigEndian.Uint32(body)
	if asked.version>>16 != 3 {
		return asked, sqlstate.New(sqlstate.FeatureNotSupported, "unsupported frontend protocol %d.%d: the server supports 3.0 to 3.2", asked.version>>16, asked.version&0xffff)
	}
	list, ended := bytes.CutSuffix(body[4:], []byte{0})
	words := strings.Split(string(list), "\x00")
	if !ended || len(words)%2 != 1 || words[len(words)-1] != "" || !utf8.Valid(list) {
		return asked, sqlstate.New(sqlstate.ProtocolViolation, "the startup message is not a list of names and values in UTF-8")
	}
	for pair := range slices.Chunk(words[:len(words)-1], 2) {
		switch name, value := pair[0], pair[1]; {
		case name == "user":
			asked.user = value
		case name == "database":
			asked.database = value
		case name == "options": // Separate startup parameters override these options.
			options, err := parseOptions(value)
			if err != nil {
				return asked, err
			}
			asked.settings = append(options, asked.settings...)
		case name == "replication":
			if !slices.Contains([]string{"false", "off", "no", "0", "f", "n"}, strings.ToLower(value)) {
				return asked, sqlstate.New(sqlstate.FeatureNotSupported, "replication connections are not supported").WithHint("Read a table's changes with changes().")
			}
		case strings.HasPrefix(name, "_pq_."):
			asked.unknown = append(asked.unknown, name)
		default:
			asked.settings = append(asked.settings, [2]string{name, value})
		}
	}
	if asked.user == "" {
		return asked, sqlstate.New(sqlstate.InvalidAuthorization, "the startup message names no user")
	}
	return asked, nil
}

// parseOptions reads the startup parameter options: `-c name=value`, `-cname=value` and `--name=value`.
func parseOptions(text string) (settings [][2]string, _ error) {
	for words := splitOptions(text); len(words) > 0; words = words[1:] {
		option, setting := words[0], ""
		if option == "-c" && len(words) > 1 {
			words = words[1:]
			option += words[0]
		}
		if strings.HasPrefix(option, "-c") || strings.HasPrefix(option, "--") {
			setting = option[2:]
		}
		name, value, ok := strings.Cut(setting, "=")
		if !ok || name == "" {
			return nil, sqlstate.New(sqlstate.SyntaxError, "invalid startup option %q", words[0]).WithHint("Write -c name=value, with a backslash before each space in the value.")
		}
		settings = append(settings, [2]string{strings.ReplaceAll(name, "-", "_"), value})
	}
	return settings, nil
}

// splitOptions splits at white space. A backslash makes the next byte part of the word.
func splitOptions(text string) (words []string) {
	var word []byte
	for i := 0; i <= len(text); i++ {
		switch {
		case i == len(text) || strings.IndexByte(" \t\n\r\f\v", text[i]) >= 0:
			if len(word) > 0 {
				words, word = append(words, string(word)), word[:0]
			}
		case text[i] != '\\':
			word = append(word, text[i])
		case i+1 < len(text):
			i++
			word = append(word, text[i])
		}
	}
	return words
}
