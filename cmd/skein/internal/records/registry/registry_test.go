package registry

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// outcome asks a new client for a schema.
func outcome(t *testing.T, config Config) string {
	c, err := New(config)
	if err != nil {
		return "invalid"
	}
	_, err = c.Schema(t.Context(), 1)
	switch e, ok := errors.AsType[*Error](err); {
	case err == nil:
		return "found"
	case !ok:
		return "reject"
	case e.Temporary:
		return "retry"
	}
	return "stop"
}

const long = `{"schema":"\"long\""}`

func TestAnswers(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{200, long, "found"}, {200, "<html>", "stop"}, {200, `{"schema":"{"}`, "reject"}, {200, `{"schema":"x","schemaType":"PROTOBUF"}`, "reject"},
		{200, strings.Repeat(" ", maxSchemaBytes) + long, "stop"},
		{404, `{"error_code":40403}`, "reject"}, {404, `{"error_code":404}`, "stop"}, {403, "", "stop"}, {429, "", "retry"}, {502, "", "retry"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.body, c.status) }))
		if got := outcome(t, Config{URL: server.URL, Lag: time.Millisecond}); got != c.want {
			t.Errorf("%d %.50s: %s, want %s", c.status, c.body, got, c.want)
		}
		server.Close()
	}
}

func TestConnections(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		if user == "broken" {
			panic(http.ErrAbortHandler)
		}
		if user+password != "up" && r.Header.Get("Authorization") != "Bearer t" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = io.WriteString(w, long)
	}))
	defer server.Close()
	url, trust := server.URL, server.Client().Transport.(*http.Transport).TLSClientConfig
	for config, want := range map[Config]string{
		{URL: url, TLS: trust, User: "u", Password: "p"}: "found",
		{URL: url, TLS: trust, Token: "t"}:               "found",
		{URL: url, TLS: trust, User: "broken"}:           "retry",
		{URL: url, TLS: trust}:                           "stop",
		{URL: url, Token: "t"}:                           "stop",
		{URL: strings.Replace(url, "//", "//u:p@", 1)}:   "invalid",
		{URL: server.Listener.Addr().String()}:           "invalid",
	} {
		if got := outcome(t, config); got != want {
			t.Errorf("%+v: %s, want %s", config, got, want)
		}
	}
}

func TestReferencesAndCache(t *testing.T) {
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		schema := `{\"type\":\"array\",\"items\":\"a.E\"}`
		if r.URL.EscapedPath() == "/api/subjects/a%2Fb/versions/2" {
			schema = `{\"type\":\"enum\",\"name\":\"a.E\",\"symbols\":[\"x\"]}`
		}
		_, _ = io.WriteString(w, `{"schema":"`+schema+`","references":[{"subject":"a/b","version":2}]}`) // also a cycle
	}))
	defer server.Close()
	c, err := New(Config{URL: server.URL + "/api/"})
	const schemas = CachedSchemas + 1
	for i := uint32(0); i < 2*schemas && err == nil; i++ {
		_, err = c.Schema(t.Context(), 1+i/2)
	}
	if err != nil || requests.Load() != 2*schemas || c.schemas.Len() != CachedSchemas {
		t.Errorf("error %v after %d requests", err, requests.Load())
	}
}

func TestLaggingReplica(t *testing.T) {
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 1 {
			http.Error(w, `{"error_code":40403}`, http.StatusNotFound)
			return
		}
		_, _ = io.WriteString(w, long)
	}))
	defer server.Close()
	if got := outcome(t, Config{URL: server.URL}); got != "found" {
		t.Error(got)
	}
}

func TestMissesAreBounded(t *testing.T) {
	m, err := newMisses(defaultLag)
	if err != nil {
		t.Fatal(err)
	}
	start, missing := time.Now(), errors.New("missing")
	expect := func(id uint32, after, wait time.Duration, want error) {
		t.Helper()
		now := start.Add(after)
		if deadline, err := m.check(id, now); deadline.Sub(now) != wait || !errors.Is(err, want) {
			t.Errorf("id %d after %v: waits %v, error %v", id, after, deadline.Sub(now), err)
		}
	}
	for id := range uint32(maxVainWaits) {
		expect(id, 0, defaultLag, nil)
		m.add(id, missing, start)
		m.add(id, missing, start)
		expect(id, 0, 0, missing)
		expect(id, missLifetime, 0, nil)
	}
	expect(maxVainWaits, 0, 0, nil)
	expect(0, waitPeriod, defaultLag, nil)
	for id := range uint32(cachedMisses + 1) {
		m.add(id, missing, start)
	}
	if m.byID.Len() != cachedMisses {
		t.Errorf("%d misses are cached", m.byID.Len())
	}
}
