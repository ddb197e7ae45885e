package pgserver

import (
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/gateway/auth"
	"skein/gateway/internal/provider"
	"skein/sqlstate"
)

// logIn authenticates a client. certificate is the server's certificate on this connection, or nil without TLS.
func (s *Server) logIn(ctx context.Context, socket net.Conn, user, host string, certificate *tls.Certificate) (id auth.Identity, err error) {
	if s.cfg.Auth == nil {
		return id, nil
	}
	scram, err := s.cfg.Auth.BeginScram(ctx, user, host, channelBinding(certificate))
	if err != nil {
		return id, err
	}
	refuse := func(err error) error { return s.cfg.Auth.Refuse(ctx, user, host, err) }
	if scram.NeedsPassword() {
		if certificate == nil && !net.ParseIP(host).IsLoopback() {
			return id, refuse(sqlstate.New(sqlstate.InvalidAuthorization, "user %.64q has no SCRAM verifier, and a password is accepted only over TLS", user).
				WithHint("Set the password again with ALTER USER, which stores a verifier. A token of single sign-on always needs TLS."))
		}
		limit := int64(maxLoginMessage)
		if s.cfg.Auth.SignOnInfo().Issuer != "" {
			limit = provider.MaxToken + 1
		}
		var answer pgproto3.PasswordMessage
		if err := ask(socket, &pgproto3.AuthenticationCleartextPassword{}, &answer, limit); err != nil {
			return id, refuse(err)
		}
		return s.cfg.Engine.Authenticate(ctx, user, answer.Password, host)
	}
	var first pgproto3.SASLInitialResponse
	if err := ask(socket, &pgproto3.AuthenticationSASL{AuthMechanisms: scram.Mechanisms()}, &first, maxLoginMessage); err != nil {
		return id, refuse(err)
	}
	challenge, err := scram.Challenge(first.AuthMechanism, string(first.Data))
	if err != nil {
		return id, refuse(err)
	}
	var final pgproto3.SASLResponse
	if err := ask(socket, &pgproto3.AuthenticationSASLContinue{Data: []byte(challenge)}, &final, maxLoginMessage); err != nil {
		return id, refuse(err)
	}
	id, signature, err := scram.Verify(ctx, string(final.Data))
	if err != nil {
		return id, err
	}
	return id, send(socket, &pgproto3.AuthenticationSASLFinal{Data: []byte(signature)})
}

// ask sends an authentication request, and reads the client's answer of at most limit bytes.
func ask(socket net.Conn, request pgproto3.BackendMessage, answer pgproto3.FrontendMessage, limit int64) error {
	if err := send(socket, request); err != nil {
		return err
	}
	var head [5]byte
	if _, err := io.ReadFull(socket, head[:]); err != nil {
		return err // A client that has no password disconnects here, to prompt its user for one.
	}
	body, err := readBody(socket, head[1:], 0, limit)
	if err == nil && (head[0] != 'p' || answer.Decode(body) != nil) {
		err = sqlstate.New(sqlstate.ProtocolViolation, "the message of type %q is no answer to the authentication request", head[0])
	}
	return err
}

// channelBinding returns the tls-server-end-point data of RFC 5929. It is nil without TLS, and for
// a signature that has no hash function of its own, such as Ed25519.
func channelBinding(certificate *tls.Certificate) []byte {
	if certificate == nil || certificate.Leaf == nil {
		return nil
	}
	var function crypto.Hash
	switch certificate.Leaf.SignatureAlgorithm {
	case x509.SHA1WithRSA, x509.ECDSAWithSHA1, x509.SHA256WithRSA, x509.SHA256WithRSAPSS, x509.ECDSAWithSHA256:
		function = crypto.SHA256
	case x509.SHA384WithRSA, x509.SHA384WithRSAPSS, x509.ECDSAWithSHA384:
		function = crypto.SHA384
	case x509.SHA512WithRSA, x509.SHA512WithRSAPSS, x509.ECDSAWithSHA512:
		function = crypto.SHA512
	default:
		return nil
	}
	h := function.New()
	h.Write(certificate.Leaf.Raw)
	return h.Sum(nil)
}
