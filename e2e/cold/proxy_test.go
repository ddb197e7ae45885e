//go:build unix

package cold

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
	"skein/storage"
)

// prefix is that of the cluster's keys in the bucket.
const prefix = "cold/"

// requestKind says what a request does for the cluster.
type requestKind string

const (
	upload   requestKind = "an upload"
	download requestKind = "a read of an object"
	deletion requestKind = "a deletion of an object"
	marker   requestKind = "a write of a marker"
	notice   requestKind = "a write of the notice"
	listing  requestKind = "a listing"
	other    requestKind = "another request"
)

// classify also returns the key of a request for an object of cold rows.
func classify(r *http.Request) (_ requestKind, key string) {
	key = strings.TrimPrefix(r.URL.Path, "/"+s3test.Bucket+"/")
	switch object := isObject(key); {
	case r.URL.Query().Has("list-type"):
		return listing, ""
	case object && r.Method == http.MethodPut:
		return upload, key
	case object && r.Method == http.MethodGet:
		return download, key
	case object && r.Method == http.MethodDelete:
		return deletion, key
	case r.Method == http.MethodPut && strings.Contains(key, "/markers/"):
		return marker, ""
	case r.Method == http.MethodPut && strings.HasSuffix(key, "/notice"):
		return notice, ""
	}
	return other, ""
}

func isObject(key string) bool {
	_, _, _, _, ok := storage.ParseObjectName(strings.TrimPrefix(key, prefix))
	return ok
}

// proxy stands before an S3 server. It has an endpoint for each worker, and so knows the sender of a request.
type proxy struct {
	t         *testing.T
	server    *url.URL
	transport http.Transport
	down      atomic.Bool // Connections are closed without an answer.

	mu     sync.Mutex
	trap   *trap
	read   map[string]bool // the keys of objects, since takeReads
	counts map[requestKind]int
}

// trap catches the next request of a kind.
type trap struct {
	kind   requestKind
	caught chan *heldRequest
}

// heldRequest has reached neither the server nor its end. The test must call answer or drop.
type heldRequest struct {
	worker  int
	text    string
	forward func() // lets the request take effect, even if its sender has gone
	ended   chan bool
}

func (h *heldRequest) answer() { h.ended <- true }
func (h *heldRequest) drop()   { h.ended <- false }

func newProxy(t *testing.T, endpoint string) *proxy {
	server, err := url.Parse(endpoint)
	harness.NoError(t, err)
	p := &proxy{t: t, server: server, read: map[string]bool{}, counts: map[requestKind]int{}}
	p.transport.DisableCompression, p.transport.MaxIdleConnsPerHost = true, 16
	t.Cleanup(p.transport.CloseIdleConnections)
	return p
}

// listen returns a new endpoint for a worker.
func (p *proxy) listen(worker int) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.serve(worker, w, r) }))
	p.t.Cleanup(server.Close)
	return server.URL
}

// catch returns a channel that receives the next request of a kind.
func (p *proxy) catch(kind requestKind) <-chan *heldRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.trap = &trap{kind, make(chan *heldRequest, 1)}
	return p.trap.caught
}

// takeReads returns the keys of the objects that were requested since the last call.
func (p *proxy) takeReads() map[string]bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	read := p.read
	p.read = map[string]bool{}
	return read
}

func (p *proxy) requests() map[requestKind]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.counts)
}

// record notes a request, and returns the trap that it has sprung, or nil.
func (p *proxy) record(r *http.Request) (sprung *trap) {
	kind, key := classify(r)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.counts[kind]++; kind == download {
		p.read[key] = true
	}
	if p.trap != nil && p.trap.kind == kind {
		sprung, p.trap = p.trap, nil
	}
	return sprung
}

func (p *proxy) serve(worker int, w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || p.down.Load() {
		panic(http.ErrAbortHandler)
	}
	var response *http.Response
	var content []byte
	forward := func() { response, content = p.forward(r, body) }
	if trap := p.record(r); trap == nil {
		forward()
	} else {
		held := &heldRequest{worker, r.Method + " " + r.URL.RequestURI(), forward, make(chan bool, 1)}
		trap.caught <- held
		select {
		case answered := <-held.ended:
			if !answered {
				panic(http.ErrAbortHandler)
			}
		case <-p.t.Context().Done():
			panic(http.ErrAbortHandler)
		}
	}
	if response == nil {
		panic(http.ErrAbortHandler)
	}
	maps.Copy(w.Header(), response.Header)
	w.WriteHeader(response.StatusCode)
	_, _ = w.Write(content) // The worker may be gone.
}

// forward keeps the header Host, which is signed. It returns nil if the server does not answer.
func (p *proxy) forward(r *http.Request, body []byte) (*http.Response, []byte) {
	out := r.Clone(p.t.Context())
	out.URL.Scheme, out.URL.Host, out.RequestURI, out.Body = p.server.Scheme, p.server.Host, "", http.NoBody
	if len(body) > 0 {
		out.Body = io.NopCloser(bytes.NewReader(body))
	}
	response, err := p.transport.RoundTrip(out)
	if err != nil {
		return nil, nil
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, nil
	}
	return response, content
}
