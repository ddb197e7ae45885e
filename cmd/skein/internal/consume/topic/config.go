// Package topic is the Kafka side of `skein consume`.
//
// A Member only learns from its consumer group which partitions to read. A Reader reads partitions from exact positions,
// and fails if it cannot: it never resets an offset. The two use separate connections, so the caller can start again from
// its stored positions without a rebalance.
package topic

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"skein/sqlstate"
)

// requestTimeout bounds a request with its retries, and the making of a connection.
const requestTimeout = 10 * time.Second

// Config says how to reach a topic.
type Config struct {
	Brokers []string
	Name    string
	TLS     *tls.Config    // nil for none
	SASL    sasl.Mechanism // nil for none

	// unreachable returns why a connection to an address would fail, or nil. It may be nil.
	unreachable func(address string) error
}

// Mechanism returns the SASL mechanism with a name.
func Mechanism(name, user, password string) (sasl.Mechanism, error) {
	switch strings.ToLower(name) {
	case "plain":
		return plain.Auth{User: user, Pass: password}.AsMechanism(), nil
	case "scram-sha-256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism(), nil
	case "scram-sha-512":
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism(), nil
	}
	return nil, sqlstate.New(sqlstate.InvalidParameter, "--kafka-sasl %q is not plain, scram-sha-256 or scram-sha-512", name)
}

func (c Config) client(options ...kgo.Opt) (*kgo.Client, error) {
	options = append(options, kgo.SeedBrokers(c.Brokers...), kgo.ClientID("skein"), kgo.DisableClientMetrics(), kgo.MetadataMinAge(250*time.Millisecond))
	options = append(options, kgo.Dialer(c.dial))
	if c.SASL != nil {
		options = append(options, kgo.SASL(c.SASL))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "the settings for Kafka are invalid: %w", err)
	}
	return client, nil
}

// dial refuses an unreachable broker at once. The client then turns to another, if its request allows that.
func (c Config) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if c.unreachable != nil {
		if err := c.unreachable(address); err != nil {
			return nil, &net.OpError{Op: "dial", Net: network, Err: err}
		}
	}
	dialer := &net.Dialer{Timeout: requestTimeout}
	if c.TLS == nil {
		return dialer.DialContext(ctx, network, address)
	}
	return (&tls.Dialer{NetDialer: dialer, Config: c.TLS}).DialContext(ctx, network, address)
}

// explain gives a SQLSTATE to the errors that a retry cannot mend.
func (c Config) explain(err error) error {
	is := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}
	final := func(code sqlstate.Code) *sqlstate.Error {
		return sqlstate.New(code, "reading topic %s: %w", c.Name, err)
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case untrusted:
		return final(sqlstate.InvalidAuthorization).WithHint("Give the authority of the brokers' certificates with --kafka-ca.")
	case is(kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState):
		return final(sqlstate.InvalidAuthorization).WithHint("Check --kafka-sasl, --kafka-user and the password.")
	case is(kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed):
		return final(sqlstate.InsufficientPrivilege).WithHint("Allow the user to read the topic and the group.")
	case is(kerr.InvalidSessionTimeout, kerr.InvalidGroupID, kerr.InvalidTopicException):
		return final(sqlstate.InvalidParameter).WithHint("Check --topic, --group and --session-timeout.")
	case is(kerr.InconsistentGroupProtocol): // The members may have died, so a retry can succeed.
		return fmt.Errorf("the group has members that write to another table or database; stop them, or choose another --group: %w", err)
	}
	return fmt.Errorf("reading topic %s from %s: %w", c.Name, strings.Join(c.Brokers, ","), err)
}
