package pgserver

import (
	"crypto/tls"
	"net"
	"strings"

	"skein/gateway/session"
)

// describeSocket returns what SQL can learn about a connection whose handshake is complete.
func describeSocket(conn net.Conn) *session.Socket {
	out := new(session.Socket)
	if address, ok := conn.LocalAddr().(*net.TCPAddr); ok {
		out.ServerAddress, out.ServerPort = address.IP.String(), address.Port
	}
	if address, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		out.ClientAddress, out.ClientPort = address.IP.String(), address.Port
	}
	if secure, ok := conn.(*tls.Conn); ok {
		state := secure.ConnectionState()
		out.TLSVersion, out.Cipher = strings.Replace(tls.VersionName(state.Version), " ", "v", 1), tls.CipherSuiteName(state.CipherSuite)
	}
	return out
}
