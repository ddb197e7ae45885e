package console

import (
	"crypto/tls"
	"encoding/json"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"skein/flightproto"
	"skein/gateway/session"
	"skein/sqlstate"
)

// fakeGateway gives out tokens that name the user and the peer of the handshake.
type fakeGateway struct{ flight.BaseFlightServer }

func (*fakeGateway) Handshake(stream flight.FlightService_HandshakeServer) error {
	var basic flight.BasicAuth
	request, err := stream.Recv()
	if err == nil {
		err = proto.Unmarshal(request.GetPayload(), &basic)
	}
	if err != nil || basic.GetPassword() != "right" {
		return flightproto.ToStatus(sqlstate.New(sqlstate.InvalidPassword, "wrong password").WithHint("Try again."))
	}
	from, _ := peer.FromContext(stream.Context())
	return stream.Send(&flight.HandshakeResponse{Payload: []byte(basic.GetUsername() + "@" + from.Addr.String())})
}

func newConsole(t *testing.T) *Console {
	t.Helper()
	c, err := New([]string{"Skein.example.com"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(c.ServerOptions()...)
	flight.RegisterFlightServiceServer(server, &fakeGateway{})
	served := make(chan error, 1)
	go func() { served <- server.Serve(c.Listener()) }()
	t.Cleanup(func() {
		_ = c.Close() // A test may have closed it.
		server.Stop()
		<-served
	})
	return c
}

const goodLogin = `{"user": "ann", "password": "right"}`

// loginRequest returns a request as the console's own page sends it.
func loginRequest(body string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "http://localhost:8816/console/api/login", strings.NewReader(body))
	r.Header.Set("Origin", "http://localhost:8816")
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	r.Header.Set("Content-Type", "application/json")
	return r
}

func serve(c *Console, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	c.ServeHTTP(w, r)
	return w
}

func TestHosts(t *testing.T) {
	c := newConsole(t)
	for host, want := range map[string]int{
		"localhost:8816": 200, "LOCALHOST": 200, "127.0.0.1:1": 200, "[::1]:8816": 200, "192.0.2.1": 200, "skein.example.com:443": 200,
		"evil.example:8816": 403, "localhost.evil.example": 403, "127.0.0.1.evil.example": 403, "a.skein.example.com": 403, "": 403,
	} {
		post := loginRequest(goodLogin)
		post.Header.Set("Origin", "http://"+host)
		for _, r := range []*http.Request{post, httptest.NewRequest("GET", "/", nil), httptest.NewRequest("GET", "/console/main.js", nil)} {
			r.Host = host
			w := serve(c, r)
			if w.Code != want || want == 403 && !strings.Contains(w.Body.String(), "console_hosts") {
				t.Errorf("%s of host %q: %d %.100s, want %d", r.URL.Path, host, w.Code, w.Body, want)
			}
			if !strings.Contains(w.Header().Get("Content-Security-Policy"), "frame-ancestors 'none'") {
				t.Errorf("%s of host %q has the headers %v", r.URL.Path, host, w.Header())
			}
		}
	}
}

func TestRequestsOfOtherSites(t *testing.T) {
	c := newConsole(t)
	header := func(name, value string) func(*http.Request) {
		return func(r *http.Request) { r.Header.Set(name, value) }
	}
	for name, tc := range map[string]struct {
		change func(*http.Request)
		want   int
	}{
		"proxy that ends TLS":    {header("Origin", "https://localhost:8816"), 200},
		"no fetch metadata":      {header("Sec-Fetch-Site", ""), 200},
		"charset":                {header("Content-Type", "application/json; charset=utf-8"), 200},
		"other site":             {header("Origin", "http://evil.example"), 403},
		"other port":             {header("Origin", "http://localhost:3000"), 403},
		"other allowed host":     {header("Origin", "http://skein.example.com"), 403},
		"sandboxed frame":        {header("Origin", "null"), 403},
		"no origin":              {header("Origin", ""), 403},
		"plaintext page for TLS": {func(r *http.Request) { r.TLS = &tls.ConnectionState{} }, 403},
		"same site":              {header("Sec-Fetch-Site", "same-site"), 403},
		"form":                   {header("Content-Type", "text/plain"), 415},
		"link":                   {func(r *http.Request) { r.Method = http.MethodGet }, 405},
	} {
		r := loginRequest(goodLogin)
		tc.change(r)
		if w := serve(c, r); w.Code != tc.want || strings.Contains(w.Body.String(), "ann@") != (tc.want == 200) {
			t.Errorf("%s: %d %s, want %d", name, w.Code, w.Body, tc.want)
		}
	}
}

func TestLogin(t *testing.T) {
	c := newConsole(t)
	login := func(body string) (reply response) {
		r := loginRequest(body)
		r.RemoteAddr = "192.0.2.7:4000"
		r.Header.Set(addressHeader, "192.0.2.8:1")
		w := serve(c, r)
		if err := json.Unmarshal(w.Body.Bytes(), &reply); err != nil || len(w.Result().Cookies()) > 0 {
			t.Fatalf("%v, %s, %v", w.Header(), w.Body, err)
		}
		return reply
	}
	if got := login(goodLogin); got.Token != "ann@192.0.2.7:4000" || got.Error != nil {
		t.Errorf("the gateway did not see the browser's address: %+v", got)
	}
	got := login(`{"token": "old", "user": "ann", "password": "wrong"}`)
	if want := (failure{Code: sqlstate.InvalidPassword, Message: "wrong password", Hint: "Try again."}); got.Token != "" || got.Error == nil || *got.Error != want {
		t.Errorf("a wrong password: %+v, %+v", got, got.Error)
	}
}

func TestCallAfterClose(t *testing.T) {
	c := newConsole(t)
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if w := serve(c, loginRequest(goodLogin)); !strings.Contains(w.Body.String(), `"code":"57014"`) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestRenewedTokens(t *testing.T) {
	headers := metadata.Pairs("authorization", "Bearer new~s1", "set-cookie", session.CookieName+"=s1; Path=/")
	editor, view := &caller{token: "old", session: new("")}, &caller{}
	editor.receive(headers)
	view.receive(headers)
	if editor.token != "new" || *editor.session != "s1" || view.token != "" || view.session != nil {
		t.Errorf("editor %+v, view %+v", editor, view)
	}
}

func TestRequestLimits(t *testing.T) {
	c := newConsole(t)
	for body, want := range map[string]int{"": 400, `{"sql": 1}`: 400, "{} {}": 400, `{"sql": "` + strings.Repeat("x", maxAnonymousBytes) + `"}`: 413} {
		if w := serve(c, loginRequest(body)); w.Code != want {
			t.Errorf("%.20s: %d %s, want %d", body, w.Code, w.Body, want)
		}
	}
	for range maxCalls {
		c.calls <- struct{}{}
	}
	if w := serve(c, loginRequest(goodLogin)); w.Code != 429 {
		t.Errorf("a call above the limit: %d", w.Code)
	}
	<-c.calls
	for range 2 {
		if w := serve(c, loginRequest(goodLogin)); w.Code != 200 {
			t.Errorf("a call at the limit: %d", w.Code)
		}
	}
}

func TestPageNeedsNoNetworkAndParsesNoHTML(t *testing.T) {
	forbidden := regexp.MustCompile(`https?://|innerHTML|outerHTML|insertAdjacentHTML|document\.write|eval\(`)
	names, err := fs.Glob(static, "static/*")
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	for _, name := range names {
		text, err := static.ReadFile(name)
		if found := forbidden.FindString(strings.ReplaceAll(string(text), "http://www.w3.org/2000/svg", "")); found != "" || err != nil {
			t.Errorf("%s has %q, %v", name, found, err)
		}
	}
}

func TestPageHasANewNonceForStylesOnly(t *testing.T) {
	c := newConsole(t)
	seen := map[string]bool{}
	for range 2 {
		w := serve(c, httptest.NewRequest("GET", "http://localhost/", nil))
		policy := w.Header().Get("Content-Security-Policy")
		found := regexp.MustCompile(`; style-src 'self' 'nonce-(\w{26,})'$`).FindStringSubmatch(policy)
		if found == nil || seen[found[1]] || !strings.Contains(w.Body.String(), `nonce="`+found[1]+`"`) {
			t.Fatalf("the policy %q does not fit the page %s", policy, w.Body)
		}
		if strings.Contains(policy, "unsafe") || !strings.Contains(policy, "script-src 'self';") {
			t.Errorf("the policy %q is lax", policy)
		}
		seen[found[1]] = true
	}
}

func TestScriptsFindTheirImports(t *testing.T) {
	c := newConsole(t)
	imports := regexp.MustCompile(`(?:\bfrom ?|\bimport\(?)"([^"]+\.js)"`)
	seen := map[string]bool{}
	var load func(name string)
	load = func(name string) {
		if seen[name] {
			return
		}
		seen[name] = true
		w := serve(c, httptest.NewRequest("GET", "http://localhost/console/"+strings.TrimPrefix(name, "./"), nil))
		if w.Code != 200 || !strings.Contains(w.Header().Get("Content-Type"), "javascript") {
			t.Errorf("%s: %d, %v", name, w.Code, w.Header())
		}
		for _, found := range imports.FindAllStringSubmatch(w.Body.String(), -1) {
			load(found[1])
		}
	}
	load("./main.js")
	if !seen["./codemirror-bundle.js"] || !seen["./words.js"] {
		t.Errorf("the page loads only %v", seen)
	}
}
