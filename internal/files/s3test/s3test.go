// Package s3test runs an S3 server on the loopback interface for tests. The server is
// gofakes3, with static credentials, small listing pages and injectable failures.
package s3test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"skein/internal/files/store"
)

// The server's bucket and credentials. The server checks the key's id, not the signature.
const (
	Bucket          = "bucket"
	AccessKeyID     = "test-access-key"
	SecretAccessKey = "test-secret-key"
)

// Server is an S3 server with one bucket.
type Server struct {
	URL string // the endpoint
	// PageSize is the number of keys in a page of a listing. Change it before the first request.
	PageSize int
	t        testing.TB
	backend  *s3mem.Backend
	handler  http.Handler

	mu       sync.Mutex
	fault    func(*http.Request) Fault
	requests []string
}

// Fault is what goes wrong with a request. The zero value is nothing.
type Fault struct {
	Status     int    // answer with this status instead
	Code       string // the error code in the body of that answer
	RetryAfter string // a header of that answer
	// Break closes the connection after After bytes of the response body. Stall sends
	// nothing more from there on, until the client gives up.
	Break, Stall bool
	After        int
}

// Start runs a server until the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	s := &Server{PageSize: 3, t: t, backend: s3mem.New()}
	if err := s.backend.CreateBucket(Bucket); err != nil {
		t.Fatal(err)
	}
	s.handler = gofakes3.New(s.backend).Server()
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	s.URL = server.URL
	return s
}

// Config returns the settings of a store that uses the server.
func (s *Server) Config() store.S3 {
	return store.S3{Endpoint: s.URL, AccessKeyID: AccessKeyID, SecretAccessKey: SecretAccessKey}
}

// Env returns the same settings as variables of a Skein process. It leaves out
// SKEIN_FILE_ROOTS.
func (s *Server) Env() []string {
	return []string{
		"SKEIN_S3_ENDPOINT=" + s.URL, "SKEIN_S3_ACCESS_KEY_ID=" + AccessKeyID, "SKEIN_S3_SECRET_ACCESS_KEY=" + SecretAccessKey,
		"AWS_EC2_METADATA_DISABLED=true",
	}
}

// Inject has the server ask fault about each further request; nil ends that. Calls of
// fault do not overlap, and may use Put, Get and Keys.
func (s *Server) Inject(fault func(*http.Request) Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = fault
}

// Requests returns the requests since the last call, each as "METHOD /path?query".
func (s *Server) Requests() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	requests := s.requests
	s.requests = nil
	return requests
}

// Put stores an object.
func (s *Server) Put(key string, data []byte) {
	s.t.Helper()
	if _, err := s.backend.PutObject(Bucket, key, map[string]string{}, bytes.NewReader(data), int64(len(data)), nil); err != nil {
		s.t.Error(err)
	}
}

// Get returns an object's content, or nil if there is no such object.
func (s *Server) Get(key string) []byte {
	s.t.Helper()
	object, err := s.backend.GetObject(Bucket, key, nil)
	if err != nil {
		return nil
	}
	defer object.Contents.Close()
	data, err := io.ReadAll(object.Contents)
	if err != nil {
		s.t.Error(err)
	}
	return data
}

// Keys returns the keys of all objects in order.
func (s *Server) Keys() []string {
	s.t.Helper()
	list, err := s.backend.ListBucket(Bucket, nil, gofakes3.ListBucketPage{})
	if err != nil {
		s.t.Error(err)
		return nil
	}
	var keys []string
	for _, object := range list.Contents {
		keys = append(keys, object.Key)
	}
	return keys
}

// OpenUploads counts the multipart uploads that are neither complete nor aborted.
func (s *Server) OpenUploads() int {
	answer := httptest.NewRecorder()
	s.handler.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/"+Bucket+"?uploads", nil))
	return strings.Count(answer.Body.String(), "<Upload>")
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	var fault Fault
	s.mu.Lock()
	s.requests = append(s.requests, r.Method+" "+r.URL.RequestURI())
	if s.fault != nil {
		fault = s.fault(r)
	}
	s.mu.Unlock()
	if !strings.Contains(r.Header.Get("Authorization"), "Credential="+AccessKeyID+"/") {
		fault.Status = http.StatusForbidden
	}
	if query := r.URL.Query(); query.Has("list-type") {
		query.Set("max-keys", strconv.Itoa(s.PageSize))
		r.URL.RawQuery = query.Encode()
	}
	switch {
	case fault.Status != 0:
		io.Copy(io.Discard, r.Body)
		if fault.RetryAfter != "" {
			w.Header().Set("Retry-After", fault.RetryAfter)
		}
		w.WriteHeader(fault.Status)
		if fault.Code != "" {
			io.WriteString(w, "<Error><Code>"+fault.Code+"</Code></Error>")
		}
	case fault.Break || fault.Stall:
		s.handler.ServeHTTP(&faultyWriter{w, r, fault}, r)
	default:
		s.handler.ServeHTTP(w, r)
	}
}

type faultyWriter struct {
	http.ResponseWriter
	request *http.Request
	fault   Fault
}

func (w *faultyWriter) Write(p []byte) (int, error) {
	if len(p) <= w.fault.After {
		w.fault.After -= len(p)
		return w.ResponseWriter.Write(p)
	}
	w.ResponseWriter.Write(p[:w.fault.After])
	http.NewResponseController(w.ResponseWriter).Flush()
	if w.fault.Stall {
		<-w.request.Context().Done()
	}
	panic(http.ErrAbortHandler)
}
