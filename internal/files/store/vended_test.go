package store_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"skein/internal/files/s3test"
	"skein/internal/files/store"
	"skein/sqlstate"
)

func anonymous(c *store.S3) { c.AccessKeyID, c.SecretAccessKey = "", "" }

func vended(id string) *store.VendedCredentials {
	creds := store.NewVendedCredentials("t", nil)
	creds.Set([]store.VendedKey{{Prefix: s3Root, ID: id, Secret: "hunter2"}})
	return creds
}

func TestVendedCredentialsServeMultipartUploads(t *testing.T) {
	s, server := s3Store(t, anonymous)
	ctx, content := vended(s3test.AccessKeyID).Context(t.Context()), strings.Repeat("x", 17<<20)
	check(write(ctx, s, "a", content))
	if must(read(ctx, s, "a")) != content {
		t.Error("the object differs")
	}
	server.Inject(func(r *http.Request) (f s3test.Fault) {
		if r.URL.Query().Get("partNumber") == "2" {
			f.Status = http.StatusForbidden
		}
		return f
	})
	wantCode(t, write(ctx, s, "b", content), sqlstate.InsufficientPrivilege, "the catalog vended")
	if server.OpenUploads() != 0 {
		t.Error("the upload was not aborted")
	}
}

func TestRefusedVendedCredentialsCostOneRequest(t *testing.T) {
	s, server := s3Store(t)
	ctx := vended("unknown").Context(t.Context())
	check(write(ctx, s, "a", "first"))
	check(write(ctx, s, "b", "second"))
	if got := server.Requests(); len(got) != 3 || string(server.Get("data/a")) != "first" {
		t.Errorf("sent %q, and stored %q", got, server.Get("data/a"))
	}
}

func TestVendedCredentialsAreRenewedForWorkers(t *testing.T) {
	var creds *store.VendedCredentials
	renewals := 0
	creds = store.NewVendedCredentials("t", func(context.Context) {
		renewals++
		creds.Set([]store.VendedKey{{ID: s3test.AccessKeyID, Secret: "new", Expires: time.Now().Add(time.Hour)}})
	})
	creds.Set([]store.VendedKey{{ID: "old", Secret: "old", Expires: time.Unix(1, 0)}})
	s, _ := s3Store(t, anonymous)
	for range 2 {
		var received store.VendedCredentials
		check(received.UnmarshalJSON(must(creds.Encode(t.Context()))))
		check(write(received.Context(t.Context()), s, "a", ""))
	}
	if renewals != 1 {
		t.Errorf("%d renewals", renewals)
	}
}
