package auth

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"skein/flightproto"
	"skein/gateway/internal/audit"
	"skein/gateway/internal/callheader"
	"skein/internal/base/signon"
	"skein/sqlstate"
)

// The names of request and response headers.
const (
	authorizationHeader = callheader.Authorization
	// tokenHeader carries the token of a client that received it in the payload of a handshake.
	tokenHeader = "auth-token-bin"
)

const (
	handshakeMethod = "/arrow.flight.protocol.FlightService/Handshake"
	actionMethod    = "/arrow.flight.protocol.FlightService/DoAction"
)

type identityKey struct{}

// FromContext returns the identity of a call that an Authenticator has accepted.
func FromContext(ctx context.Context) (Identity, bool) {
	id, ok := ctx.Value(identityKey{}).(Identity)
	return id, ok
}

// ServerOptions make a gRPC server refuse unauthenticated calls. The interceptors answer Flight's handshake themselves,
// and also signon.Action for a client that has not logged in.
func (a *Authenticator) ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.StatsHandler(a.connections),
		grpc.ChainUnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			return callheader.Unary(ctx, request, func(ctx context.Context, request any) (any, error) {
				ctx, leave, err := a.identified(ctx)
				if err != nil {
					return nil, flightproto.ToStatus(err)
				}
				defer leave()
				return handle(ctx, request)
			})
		}),
		grpc.ChainStreamInterceptor(func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			if info.FullMethod == handshakeMethod {
				return flightproto.ToStatus(a.handshake(stream))
			}
			if info.FullMethod == actionMethod && first(stream.Context(), authorizationHeader) == "" && first(stream.Context(), tokenHeader) == "" {
				return flightproto.ToStatus(a.describeSignOn(stream))
			}
			return callheader.Stream(server, stream, func(server any, stream grpc.ServerStream) error {
				ctx, leave, err := a.identified(stream.Context())
				if err != nil {
					return flightproto.ToStatus(err)
				}
				defer leave()
				return handle(server, &identifiedStream{stream, ctx})
			})
		}),
	}
}

// identifiedStream is a stream whose context has the caller's identity.
type identifiedStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s *identifiedStream) Context() context.Context { return s.ctx }

// identified authenticates a call, and returns a context with the caller's identity. The caller must call leave when
// the call ends.
func (a *Authenticator) identified(ctx context.Context) (_ context.Context, leave func(), err error) {
	var id Identity
	var login, session, renewed string
	if header := first(ctx, authorizationHeader); header != "" {
		login, session, _ = callheader.ParseBearer(header)
		// A client that adds a provider's token to each call may also return the header of the last answer.
		for _, other := range metadata.ValueFromIncomingContext(ctx, authorizationHeader)[1:] {
			if _, returned, _ := callheader.ParseBearer(other); session == "" {
				session = returned
			}
		}
		id, renewed, err = a.Header(ctx, header, audit.Host(ctx))
	} else if login = first(ctx, tokenHeader); login != "" {
		id, _, err = a.bearer(ctx, login, audit.Host(ctx), false) // this client cannot adopt a new token
	} else {
		err = a.refuseAnonymous(ctx)
	}
	if err == nil {
		leave, err = a.connect(ctx, id)
	}
	if err != nil {
		return nil, nil, err
	}
	callheader.Of(ctx).Authenticated(cmp.Or(renewed, login), session, renewed != "")
	return context.WithValue(ctx, identityKey{}, id), leave, nil
}

// connect counts a call's connection against its user's CONNECTION LIMIT.
func (a *Authenticator) connect(ctx context.Context, id Identity) (leave func(), err error) {
	u, _ := a.cfg.Directory.Metadata().User(id.User)
	if leave, err = a.connections.enter(ctx, u); err != nil {
		audit.Record(ctx, cmp.Or(a.cfg.AuditLogger, a.cfg.Logger), audit.Login, id.User, err)
	}
	return leave, err
}

// handshake answers Flight's handshake. A Basic authorization header gets a token in the response headers, and a
// BasicAuth message gets one as the payload. The token names no session, because a program may share it among several
// connections.
func (a *Authenticator) handshake(stream grpc.ServerStream) error {
	ctx := stream.Context()
	if header := first(ctx, authorizationHeader); header != "" {
		id, token, err := a.header(ctx, header, audit.Host(ctx), true)
		if err != nil || token == "" {
			return err
		}
		leave, err := a.connect(ctx, id)
		if err != nil {
			return err
		}
		defer leave()
		answer := metadata.Pairs(authorizationHeader, callheader.Bearer(token, ""))
		stream.SetTrailer(answer) // where some clients look for it
		return stream.SendHeader(answer)
	}
	var request flight.HandshakeRequest
	if err := stream.RecvMsg(&request); err != nil {
		return a.refuseAnonymous(ctx)
	}
	var basic flight.BasicAuth
	if err := proto.Unmarshal(request.GetPayload(), &basic); err != nil {
		return a.Refuse(ctx, "", audit.Host(ctx), sqlstate.New(sqlstate.ProtocolViolation, "the payload of the handshake is not a BasicAuth message"))
	}
	id, token, err := a.Password(ctx, basic.GetUsername(), basic.GetPassword(), audit.Host(ctx))
	if err != nil {
		return err
	}
	leave, err := a.connect(ctx, id)
	if err != nil {
		return err
	}
	defer leave()
	return stream.SendMsg(&flight.HandshakeResponse{Payload: []byte(token)})
}

// describeSignOn answers the one action that needs no login.
func (a *Authenticator) describeSignOn(stream grpc.ServerStream) error {
	var action flight.Action
	if err := stream.RecvMsg(&action); err != nil || action.GetType() != signon.Action {
		return a.refuseAnonymous(stream.Context())
	}
	body, err := json.Marshal(a.SignOnInfo())
	if err != nil {
		return err
	}
	return stream.SendMsg(&flight.Result{Body: body})
}

// refuseAnonymous refuses a call that has no credentials.
func (a *Authenticator) refuseAnonymous(ctx context.Context) error {
	return a.Refuse(ctx, "", audit.Host(ctx), a.noCredentials())
}

func first(ctx context.Context, header string) string {
	if values := metadata.ValueFromIncomingContext(ctx, header); len(values) > 0 {
		return values[0]
	}
	return ""
}
