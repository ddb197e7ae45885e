package icebergrest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"skein/internal/files/lake"
	"skein/sqlstate"
)

// serve returns the catalog c, which records its pauses and does not wait.
func serve(t *testing.T, config Config, handler http.HandlerFunc) (*Catalogs, *[]time.Duration) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	config.Name, config.URI = "c", server.URL
	c, err := New([]Config{config})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	var pauses []time.Duration
	c.byName["c"].after = func(d time.Duration) <-chan time.Time {
		pauses = append(pauses, d)
		return time.After(0)
	}
	return c, &pauses
}

var someTable = lake.Request{Path: "iceberg://c/a/b/t%20u"}

func TestRetryAfter(t *testing.T) {
	for _, test := range []struct {
		status, times  int
		header, pauses string
		fails          bool
	}{
		{429, 4, "2", "[2s 2s 2s 2s]", false},
		{503, 4, "1", "[1s 1s 1s 1s]", false},
		{429, 3, "soon", "[100ms 200ms 400ms]", false},
		{503, 3, "", "[100ms 200ms]", true},
		{429, 2, "20", "[20s]", true},
		{429, 1, "Fri, 31 Dec 9999 23:59:59 GMT", "[]", true},
		{429, 1, "Mon, 01 Jan 2001 00:00:00 GMT", "[100ms]", false},
	} {
		var requests atomic.Int64
		c, pauses := serve(t, Config{}, func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) <= int64(test.times) {
				w.Header().Set("Retry-After", test.header)
				w.WriteHeader(test.status)
			}
			fmt.Fprint(w, "{}")
		})
		if _, err := c.Open(t.Context(), nil, someTable); (err != nil) != test.fails || fmt.Sprint(*pauses) != test.pauses {
			t.Errorf("%v: got %v after %v", test, err, *pauses)
		}
	}
}

func TestSecretWithoutID(t *testing.T) {
	c, _ := serve(t, Config{ClientSecret: secret}, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer t" && (r.PostFormValue("client_secret") != secret || r.PostForm.Has("client_id")) {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, `{"access_token": "t"}`)
	})
	if _, err := c.Open(t.Context(), nil, someTable); err != nil {
		t.Fatal(err)
	}
}

func TestSigV4(t *testing.T) {
	keys := aws.Credentials{AccessKeyID: "id", SecretAccessKey: secret, SessionToken: "session"}
	// The mock signs what it has received.
	verify := func(w http.ResponseWriter, r *http.Request) {
		const emptyHash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
		again, _ := http.NewRequest(r.Method, "http://"+r.Host+r.RequestURI, nil)
		again.Header = http.Header{"Accept": r.Header["Accept"], "X-Amz-Content-Sha256": r.Header["X-Amz-Content-Sha256"]}
		at, _ := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
		err := v4.NewSigner().SignHTTP(r.Context(), keys, again, emptyHash, "s3tables", "eu-west-1", at)
		switch {
		case err != nil || again.Header.Get("Authorization") != r.Header.Get("Authorization"):
			http.Error(w, secret, http.StatusForbidden)
		case r.FormValue("warehouse") == "arn:b/x" || r.RequestURI == "/v1/arn%3Ab%2Fx/namespaces/a%1Fb/tables/t%20u":
			fmt.Fprint(w, `{"defaults": {"prefix": "arn%3Ab%2Fx"}}`)
		}
	}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	for _, s := range []SigV4{
		{AccessKeyID: "id", SecretAccessKey: secret, SessionToken: "session"}, {Credentials: "chain"}, {AccessKeyID: "wrong", SecretAccessKey: secret},
	} {
		s.Service, s.Region = "s3tables", "eu-west-1"
		c, _ := serve(t, Config{Warehouse: "arn:b/x", SigV4: &s}, verify)
		for name, value := range map[string]string{
			"EC2_METADATA_DISABLED": "true", "ENDPOINT_URL": c.byName["c"].URI, "EC2_METADATA_SERVICE_ENDPOINT": c.byName["c"].URI,
			"CONFIG_FILE": os.DevNull, "SHARED_CREDENTIALS_FILE": os.DevNull, "ACCESS_KEY_ID": "id", "SECRET_ACCESS_KEY": secret, "SESSION_TOKEN": "session",
		} {
			t.Setenv("AWS_"+name, value)
		}
		_, err := c.Open(t.Context(), nil, someTable)
		if (err != nil) != (s.AccessKeyID == "wrong") || err != nil && (sqlstate.CodeOf(err) != sqlstate.InsufficientPrivilege || strings.Contains(err.Error(), secret)) {
			t.Errorf("%v: got %v", s, err)
		}
	}
}
