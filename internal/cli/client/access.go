package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"skein/flightproto"
)

// Access holds the TLS settings and the credentials for a server.
type Access struct {
	// CA is a PEM file with the authorities that the server's certificate is checked
	// with, "" for the system's. Giving one means TLS.
	CA string
	// Encrypt means TLS for an address without a scheme, also without CA.
	Encrypt bool
	// Insecure accepts any certificate, and allows sending a password or token unencrypted to another machine.
	Insecure bool
	User     string // "" for nobody
	Password string
	// Bearer logs in with tokens instead, if it is not nil.
	Bearer *Bearer
	// PingTimeout, if not 0, makes the client ping the server. After a ping without an answer in that time, all calls fail.
	PingTimeout time.Duration
}

// Gateway is a parsed server address.
type Gateway struct {
	HostPort string // in lower case
	TLS      bool
	// Scheme says that the address itself decides on TLS.
	Scheme bool
}

// Gateway takes a TCP address apart.
func (a Access) Gateway(addr string) (Gateway, error) {
	target, encrypted, err := parseAddress(addr, a)
	return Gateway{strings.ToLower(target), encrypted, strings.Contains(addr, "://")}, err
}

// Private reports whether the connection is encrypted or stays on this machine.
func (g Gateway) Private() bool { return g.TLS || isLoopback(g.HostPort) }

func isLoopback(target string) bool {
	host, _, err := net.SplitHostPort(target)
	ip, perr := netip.ParseAddr(host)
	return err == nil && (host == "localhost" || perr == nil && ip.IsLoopback())
}

// UnixScheme precedes the absolute path of an embedded server's socket in an address.
const UnixScheme = "grpc+unix://"

// workingDirectory tells an embedded server where the client's relative file names start.
type workingDirectory struct{}

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (workingDirectory) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	dir, err := syscall.Getwd() // Unlike os.Getwd it has no symbolic links, so ".." is right.
	if err != nil {
		return nil, nil // The server refuses relative names then.
	}
	return map[string]string{flightproto.DirectoryHeader: url.PathEscape(dir)}, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials.
func (workingDirectory) RequireTransportSecurity() bool { return false }

// parseAddress takes an address apart: host:port, with grpc:// or grpc+tcp:// in
// front where it is plaintext, grpc+tls:// where it is not.
func parseAddress(addr string, a Access) (target string, encrypted bool, err error) {
	if strings.Contains(addr, ",") {
		return "", false, fmt.Errorf("address %q names several servers; give one", addr)
	}
	scheme, rest, ok := strings.Cut(addr, "://")
	if !ok {
		return addr, a.CA != "" || a.Encrypt, nil
	}
	switch scheme {
	case "grpc+unix":
		return "unix://" + rest, false, nil
	case "grpc+tls":
		encrypted = true
	case "grpc", "grpc+tcp":
		if a.CA != "" {
			return "", false, fmt.Errorf("address %q is without TLS, which --tls-ca contradicts; use grpc+tls://", addr)
		}
	default:
		return "", false, fmt.Errorf("address %q has scheme %q; use host:port, grpc://host:port or grpc+tls://host:port", addr, scheme)
	}
	return strings.TrimSuffix(rest, "/"), encrypted, nil
}

// transport returns the transport credentials for a target.
func (a Access) transport(target string, encrypted bool) (credentials.TransportCredentials, error) {
	if encrypted {
		c, err := a.TLS()
		if err != nil {
			return nil, err
		}
		return credentials.NewTLS(c), nil
	}
	if (a.User != "" || a.Bearer != nil) && !isLoopback(target) && !a.Insecure {
		secret := "password"
		if a.Bearer != nil {
			secret = "token"
		}
		return nil, fmt.Errorf("the %s would go to %s unencrypted; use grpc+tls://, or --insecure where the network is to be trusted", secret, target)
	}
	return insecure.NewCredentials(), nil
}

// TLS returns the configuration that verifies servers.
func (a Access) TLS() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: a.Insecure}
	if a.CA == "" {
		return c, nil
	}
	pem, err := os.ReadFile(a.CA)
	if err != nil {
		return nil, fmt.Errorf("reading the CA's certificates: %w", err)
	}
	c.RootCAs = x509.NewCertPool()
	if !c.RootCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("reading the CA's certificates: %s holds none", a.CA)
	}
	return c, nil
}
