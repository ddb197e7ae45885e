package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"skein/cmd/skein/internal/signin"
	"skein/flightproto"
	"skein/gateway/session"
	"skein/internal/files/writer"
	"skein/sqlstate"
)

const (
	// maxCalls bounds the requests that use the gateway at a time.
	maxCalls = 64
	// transferTimeout bounds the time to read a request, and the time to write a response.
	transferTimeout = 30 * time.Second
)

// Console is the http.Handler of the root path and of the paths below /console/.
type Console struct {
	hosts    []string
	mux      *http.ServeMux
	listener *bufconn.Listener
	conn     *grpc.ClientConn
	client   *flightsql.Client // Its Close is not safe during calls, so Close closes conn.
	calls    chan struct{}     // a semaphore of maxCalls
	provider *signin.Provider  // nil without single sign-on
	signOns  chan struct{}     // a semaphore of maxSignOns
	longBody sync.Mutex        // is held while a long request is read
}

// New returns a console that answers to localhost, to IP addresses and to the given
// host names. The provider is nil without single sign-on. The caller serves
// the gateway on Listener, with ServerOptions.
func New(hosts []string, provider *signin.Provider) (*Console, error) {
	c := &Console{hosts: hosts, mux: http.NewServeMux(), calls: make(chan struct{}, maxCalls), provider: provider, signOns: make(chan struct{}, maxSignOns)}
	if err := c.connect(); err != nil {
		return nil, err
	}
	c.mux.HandleFunc("GET /{$}", servePage)
	c.mux.HandleFunc("GET /console/{file}", serveStatic)
	c.mux.HandleFunc("GET /console/codemirror-bundle.js", serveCodeMirror)
	c.mux.HandleFunc("GET /console/words.js", serveWords)
	for name, op := range map[string]operation{
		"login": c.login, "open": c.openSession, "close": c.closeSession, "query": c.query, "plan": c.plan,
		"signon": c.describeSignOn, "authorize": c.withProvider(c.authorize), "redeem": c.withProvider(c.redeem),
	} {
		c.mux.HandleFunc("POST /console/api/"+name, func(w http.ResponseWriter, r *http.Request) { c.call(w, r, op, false) })
	}
	for name, op := range map[string]operation{"execute": c.execute, "download": c.download} {
		c.mux.HandleFunc("POST /console/api/"+name, func(w http.ResponseWriter, r *http.Request) { c.call(w, r, op, true) })
	}
	return c, nil
}

// Close cancels the running statements of the console and disconnects from the gateway.
func (c *Console) Close() error { return c.conn.Close() }

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for name, value := range securityHeaders {
		w.Header().Set(name, value)
	}
	if status, reason := c.refusal(r); status != 0 {
		http.Error(w, reason, status)
		return
	}
	c.mux.ServeHTTP(w, r)
}

type request struct {
	Token string `json:"token"` // of the login, "" for none
	// Session is the session token, "" to start a session. A call without the field
	// runs outside any session.
	Session  *string       `json:"session"`
	User     string        `json:"user"`
	Password string        `json:"password"`
	SQL      string        `json:"sql"`
	Params   []string      `json:"params"`
	Analyze  bool          `json:"analyze"`
	Format   writer.Format `json:"format"`
	// Attempt, Again and Code are those of single sign-on.
	Attempt signin.Attempt `json:"attempt"`
	Again   bool           `json:"again"`
	Code    string         `json:"code"`

	origin string      // the page's origin, already checked by refusal
	file   *fileStream // nil unless the call sends a file
}

// response is the body of the answer. The tokens replace those of the request, also
// after an error.
type response struct {
	Token         string   `json:"token"`
	Session       *string  `json:"session,omitempty"`
	InTransaction bool     `json:"in_transaction"`
	Result        any      `json:"result,omitempty"`
	Error         *failure `json:"error,omitempty"`
}

// failure is the JSON form of a sqlstate.Error.
type failure struct {
	Code     sqlstate.Code `json:"code"`
	Message  string        `json:"message"`
	Detail   string        `json:"detail,omitempty"`
	Hint     string        `json:"hint,omitempty"`
	Position int           `json:"position,omitempty"`
}

// operation computes the result of a call.
type operation func(context.Context, *request) (any, error)

// call answers a request with an operation. An error of the gateway has status 200.
//
// With withFile, the body has three parts: the file, the JSON, and the file's length in 16 digits.
// The JSON comes second because only the end of a statement tells its outcome and its tokens.
func (c *Console) call(w http.ResponseWriter, r *http.Request, op operation, withFile bool) {
	// A statement may outlast the server's deadlines, so they cover only the transfers.
	// Setting a deadline fails only on a closed connection.
	conn := http.NewResponseController(w)
	_ = conn.SetReadDeadline(time.Now().Add(transferTimeout))
	req, refused := c.readRequest(w, r)
	if refused != nil {
		http.Error(w, refused.message, refused.status)
		return
	}
	select {
	case c.calls <- struct{}{}:
		defer func() { <-c.calls }()
	default:
		http.Error(w, "the console is running too many statements; retry when one has ended", http.StatusTooManyRequests)
		return
	}
	_ = conn.SetReadDeadline(time.Time{})
	_ = conn.SetWriteDeadline(time.Time{})

	w.Header().Set("Content-Type", "application/json")
	if withFile {
		w.Header().Set("Content-Type", "application/octet-stream")
		req.file = &fileStream{w: w}
	}
	who := &caller{address: r.RemoteAddr, token: req.Token, session: req.Session}
	result, err := op(withCaller(r.Context(), who), req)
	reply := response{Token: who.token, Session: who.session}
	if who.session != nil {
		token, _ := session.ParseToken(*who.session)
		reply.InTransaction = token.InTransaction
	}
	if err != nil {
		e := sqlError(err)
		reply.Error = &failure{Code: e.Code, Message: e.Message, Detail: e.Detail, Hint: e.Hint, Position: e.Position}
	} else {
		reply.Result = result
	}
	_ = conn.SetWriteDeadline(time.Now().Add(transferTimeout))
	_ = json.NewEncoder(w).Encode(reply) // fails only if the browser has gone
	if withFile {
		fmt.Fprintf(w, "%016d", req.file.bytes)
	}
}

// sqlError returns a copy of the SQL error in an error or in a gRPC status.
func sqlError(err error) *sqlstate.Error {
	err = flightproto.FromStatus(err)
	if e := (*sqlstate.Error)(nil); errors.As(err, &e) {
		return new(*e)
	}
	return sqlstate.New(sqlstate.CodeOf(err), "%w", err)
}
