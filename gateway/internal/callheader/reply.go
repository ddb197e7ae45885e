package callheader

import (
	"cmp"
	"context"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"skein/flightproto"
	"skein/gateway/internal/caller"
)

const (
	// Authorization is the name of the header.
	Authorization = "authorization"
	// Anonymous replaces the login token on a gateway without authentication.
	Anonymous = "anonymous"

	// separator is allowed in a bearer token and does not occur in a JWT.
	separator = "~"
)

// Bearer returns the value of an authorization header. Session may be empty.
func Bearer(login, session string) string {
	if session == "" {
		return "Bearer " + login
	}
	return "Bearer " + login + separator + session
}

// ParseBearer is the inverse of Bearer. It returns false for another scheme.
func ParseBearer(value string) (login, session string, ok bool) {
	scheme, token, _ := strings.Cut(strings.TrimSpace(value), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return "", "", false
	}
	login, session, _ = strings.Cut(strings.TrimSpace(token), separator)
	return login, session, true
}

// Reply holds the response headers of one call until its first message or its end.
// Later changes are ignored. It is the caller.Client of a gRPC call, and is safe for concurrent use.
type Reply struct {
	mu sync.Mutex
	// login is empty if Skein did not issue the authorization header, as behind an authenticating proxy. Such a header
	// is never replaced.
	login    string
	renewed  bool   // the client does not have login yet
	received string // the session token that the client sent
	session  string // the session token to return to the client
	cookie   string
	sent     bool

	stream   bool
	schema   string
	ended    func() error    // the Err of the request's context
	token    *caller.Token   // the request's token once it is parsed, zero for none
	observer caller.Observer // or nil
}

// Of returns the Reply of a call. Outside Unary and Stream it returns one that is never sent.
func Of(ctx context.Context) *Reply {
	if r, ok := caller.Of(ctx).(*Reply); ok {
		return r
	}
	return &Reply{}
}

func newReply(ctx context.Context) *Reply {
	values := metadata.ValueFromIncomingContext(ctx, Authorization)
	if len(values) == 0 {
		return &Reply{login: Anonymous}
	}
	login, session, _ := ParseBearer(values[0])
	if login != Anonymous || len(values) > 1 {
		return &Reply{}
	}
	return &Reply{login: login, received: session, session: session}
}

// requestedSchema returns the header in which the JDBC driver sends its connection property "schema".
func requestedSchema(ctx context.Context) string {
	if values := metadata.ValueFromIncomingContext(ctx, "schema"); len(values) > 0 {
		return values[len(values)-1] // ADBC appends to a header that is set again.
	}
	return ""
}

// Schema implements caller.Call.
func (r *Reply) Schema() string { return r.schema }

// Authenticated records the tokens of a client that has logged in. If renewed is set,
// the client receives them.
func (r *Reply) Authenticated(login, session string, renewed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.login, r.renewed, r.received, r.session, r.token = login, renewed, session, session, nil
}

// Session returns the session token in the request's authorization header, or "". It
// returns false if that header cannot carry one.
func (r *Reply) Session() (token string, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.received, r.login != ""
}

// SetSession replaces the session token of the authorization header. An empty token
// removes it.
func (r *Reply) SetSession(token string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.session = token
}

// SetCookie sets the value of the set-cookie header.
func (r *Reply) SetCookie(cookie string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cookie = cookie
}

// finish tells the observer of a call's outcome, and sends the headers. It returns the error for the client.
func (r *Reply) finish(ctx context.Context, failure error) error {
	defer r.send(ctx)
	r.mu.Lock()
	observer := r.observer
	r.mu.Unlock()
	if observer == nil {
		return failure
	}
	return cmp.Or(failure, flightproto.ToStatus(observer.BeforeReply(flightproto.FromStatus(failure))))
}

// send hands the headers to gRPC, once.
func (r *Reply) send(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sent {
		return
	}
	r.sent = true
	var pairs []string
	if r.login != "" && (r.renewed || r.session != r.received) {
		pairs = append(pairs, Authorization, Bearer(r.login, r.session))
	}
	if r.cookie != "" {
		pairs = append(pairs, "set-cookie", r.cookie)
	}
	if pairs != nil {
		_ = grpc.SetHeader(ctx, metadata.Pairs(pairs...)) // fails only if the client has gone
	}
}

// Unary runs the handler of a unary call with a Reply. Nested calls share one.
func Unary(ctx context.Context, request any, handle grpc.UnaryHandler) (any, error) {
	if _, nested := caller.Of(ctx).(*Reply); nested {
		return handle(ctx, request)
	}
	r := newReply(ctx)
	r.ended, r.schema = ctx.Err, requestedSchema(ctx)
	response, err := handle(caller.With(ctx, r), request)
	return response, r.finish(ctx, err)
}

// Stream is Unary for a streaming call.
func Stream(server any, stream grpc.ServerStream, handle grpc.StreamHandler) error {
	ctx := stream.Context()
	if _, nested := caller.Of(ctx).(*Reply); nested {
		return handle(server, stream)
	}
	r := newReply(ctx)
	r.stream, r.ended, r.schema = true, ctx.Err, requestedSchema(ctx)
	return r.finish(ctx, handle(server, &replyStream{ServerStream: stream, ctx: caller.With(ctx, r), reply: r}))
}

// replyStream sends its Reply before its first message.
type replyStream struct {
	grpc.ServerStream
	ctx   context.Context
	reply *Reply
	begun bool
}

func (s *replyStream) Context() context.Context { return s.ctx }

func (s *replyStream) SendMsg(m any) error {
	if !s.begun {
		s.begun = true
		if err := s.reply.finish(s.ctx, nil); err != nil {
			return err
		}
	}
	return s.ServerStream.SendMsg(m)
}
