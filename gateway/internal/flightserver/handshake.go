package flightserver

import (
	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/metadata"

	"skein/gateway/internal/callheader"
)

// Handshake accepts any login on a gateway without authentication, because drivers that
// have a user name insist on a token. The client stays anonymous. With authentication,
// package auth answers the call instead.
func (s *Service) Handshake(stream flight.FlightService_HandshakeServer) error {
	if len(metadata.ValueFromIncomingContext(stream.Context(), callheader.Authorization)) == 0 {
		return nil
	}
	answer := metadata.Pairs(callheader.Authorization, callheader.Bearer(callheader.Anonymous, ""))
	stream.SetTrailer(answer) // where some clients look for it
	return stream.SendHeader(answer)
}
