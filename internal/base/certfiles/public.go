package certfiles

import "crypto/tls"

// Public returns the configuration of a listener for arbitrary clients: TLS 1.2 and 1.3, without client certificates.
// protocols are the ALPN names, the preferred one first.
func (s *Source) Public(protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: protocols,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			now := s.get()
			return &now.certificate, nil
		},
	}
}
