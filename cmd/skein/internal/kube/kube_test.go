package kube

import (
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestZone(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		labels, known := map[string]string{"/api/v1/nodes/a": `"` + ZoneLabel + `":"east"`, "/api/v1/nodes/plain": ""}[r.URL.Path]
		switch {
		case r.Header.Get("Authorization") != "Bearer allowed":
			w.WriteHeader(http.StatusForbidden)
		case !known:
			w.WriteHeader(http.StatusNotFound)
		default:
			_, _ = fmt.Fprintf(w, `{"kind":"Node","metadata":{"labels":{%s}}}`, labels) // The client reports a failure.
		}
	}))
	defer server.Close()
	host, port, err := net.SplitHostPort(server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ token, node, zone, failure string }{
		{"allowed\n", "a", "east", ""},
		{"allowed", "plain", "", ""},
		{"allowed", "other", "", "404"},
		{"refused", "a", "", "ClusterRole"},
		{"", "a", "", "service account mounted"},
	} {
		api := API{host, port, t.TempDir()}
		for name, data := range map[string][]byte{"token": []byte(c.token), "ca.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})} {
			if len(data) == 0 {
				continue
			}
			if err := os.WriteFile(filepath.Join(api.Account, name), data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		zone, err := api.Zone(t.Context(), c.node)
		if zone != c.zone || (err == nil) != (c.failure == "") || err != nil && !strings.Contains(err.Error(), c.failure) {
			t.Errorf("%+v: got %q, %v", c, zone, err)
		}
	}
}
