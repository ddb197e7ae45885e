package signon

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
)

func TestClientChecksRedirects(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "ftp://"+r.Host+"/keys", http.StatusFound)
	}))
	defer server.Close()
	client, err := NewClient("")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Get(server.URL); err == nil || !strings.Contains(err.Error(), "neither https nor on this machine") {
		t.Errorf("error is %v", err)
	}
}

func TestClientNeedsItsAuthority(t *testing.T) {
	for _, file := range []string{filepath.Join(t.TempDir(), "missing"), "signon.go"} {
		if _, err := NewClient(file); err == nil {
			t.Errorf("%s is taken for an authority", file)
		}
	}
}
