package icebergrest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"skein/internal/files/lake"
	"skein/sqlstate"
)

const secret = "s3cret&="

// mock is a catalog that accepts only the last token that it has issued.
type mock struct {
	issued, status atomic.Int64
}

func (m *mock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch uri := r.URL.RequestURI(); {
	case uri == "/api/v1/oauth/tokens" && r.PostFormValue("client_secret") == secret && r.PostFormValue("grant_type") == "client_credentials":
		fmt.Fprintf(w, `{"access_token": "token%d", "expires_in": 3600}`, m.issued.Add(1))
	case r.Header.Get("Authorization") != fmt.Sprintf("Bearer token%d", m.issued.Load()):
		http.Error(w, r.PostFormValue("client_secret")+r.Header.Get("Authorization"), http.StatusUnauthorized)
	case m.status.Load() != 0:
		w.Header().Set("Location", "/api/v1/config?warehouse=a+b")
		w.WriteHeader(int(m.status.Load()))
	case uri == "/api/v1/config?warehouse=a+b":
		fmt.Fprint(w, `{"defaults": {"prefix": "wrong"}, "overrides": {"prefix": "p"}}`)
	case uri == "/api/v1/p/namespaces/x%1Fy/tables/a%20b%2B%3F":
		fmt.Fprint(w, `{"metadata": {"format-version": 1, "schema": {"fields": [{"id": 1, "name": "n", "type": "int"}]}}}`)
	case uri == "/api/v1/p/namespaces/x/tables/planned":
		fmt.Fprint(w, `{"metadata": {}, "config": {"scan-planning-mode": "server"}}`)
	default:
		http.NotFound(w, r)
	}
}

func TestOpen(t *testing.T) {
	m := new(mock)
	server := httptest.NewServer(m)
	defer server.Close()
	uri := server.URL + "/api/"
	catalogs, err := New([]Config{
		{Name: "fixed", URI: uri, Warehouse: "a b", Token: "token0"},
		{Name: "oauth", URI: uri, Warehouse: "a b", ClientID: "id", ClientSecret: secret},
		{Name: "wrong", URI: uri, ClientID: "id", ClientSecret: secret + "x"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer catalogs.Close()
	opens := func(path string, want sqlstate.Code) {
		t.Helper()
		table, err := catalogs.Open(t.Context(), nil, lake.Request{Path: scheme + path})
		if want != "" {
			if text := fmt.Sprint(err); sqlstate.CodeOf(err) != want || strings.Contains(text, secret) || strings.Contains(text, "token0") {
				t.Errorf("%s: got %v, want %s", path, err, want)
			}
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		if s, err := table.Load(t.Context()); err != nil || s.Fields[0].Name != "n" {
			t.Errorf("%s: got %v, %v", path, s, err)
		}
	}
	const table = "/x/y/a%20b+%3F"
	opens("fixed"+table, "")
	opens("oauth"+table, "")
	opens("oauth"+table, "")
	if n := m.issued.Add(1); n != 2 { // also revokes the token
		t.Errorf("%d tokens were issued", n-1)
	}
	opens("oauth"+table, "")
	opens("fixed"+table, sqlstate.InsufficientPrivilege)
	opens("wrong"+table, sqlstate.InsufficientPrivilege)
	opens("other"+table, sqlstate.InvalidCatalogName)
	opens("oauth/x/none", sqlstate.UndefinedTable)
	opens("oauth/x/planned", sqlstate.FeatureNotSupported)
	for _, path := range []string{"oauth", "oauth/t", "oauth/x/..", "oauth//t", "oauth/x/a%2Fb"} {
		opens(path, sqlstate.InvalidName)
	}
	for _, status := range []int64{http.StatusFound, http.StatusServiceUnavailable} {
		m.status.Store(status)
		opens("oauth"+table, sqlstate.IOError)
	}
}

func TestBadConfigs(t *testing.T) {
	const uri = "http://127.0.0.1"
	for _, configs := range [][]Config{
		{{Name: "skein", URI: uri}}, {{Name: secret, URI: uri}}, {{Name: "a", URI: "http://u:" + secret + "@127.0.0.1"}}, {{Name: "a"}},
		{{Name: "a", URI: uri, SigV4: &SigV4{Service: "glue", Region: "r", SecretAccessKey: secret}}},
		{{Name: "a", URI: uri, Token: secret, SigV4: &SigV4{Service: "glue", Region: "r", Credentials: "chain"}}},
		{{Name: "a", URI: uri, ClientID: secret}}, {{Name: "a", URI: uri, ClientID: "i", ClientSecret: secret, Token: secret}},
		{{Name: "a", URI: uri}, {Name: "a", URI: uri}},
	} {
		if _, err := New(configs); err == nil || strings.Contains(err.Error(), secret) {
			t.Errorf("%v: got %v", configs, err)
		}
	}
}
