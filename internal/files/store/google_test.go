package store_test

import (
	"strings"
	"testing"

	"skein/internal/files/s3test"
	"skein/internal/files/store"
)

func TestGoogleRoot(t *testing.T) {
	const root = "gs://bucket/data/"
	s := must(store.New(store.Config{Roots: []string{root}, S3Roots: []store.S3Root{{Root: root, S3: s3test.Start(t).Config()}}}))
	defer s.Close()
	testBackend(t, s, root)
}

// Neither New nor Resolve sends a request.
func TestWhichRootsHaveGooglePaths(t *testing.T) {
	for _, c := range []struct {
		roots, endpoint string
		reaches         bool
	}{
		{"gs://b", "", true},
		{"gs://b", "https://proxy.invalid", true},
		{"s3://b", "https://storage.googleapis.com", true},
		{"s3://b", "http://127.0.0.1:1", true},
		{"s3://b gs://c", "http://127.0.0.1:1", false},
		{"s3://b", "https://other.invalid", false},
	} {
		s := must(store.New(store.Config{Roots: strings.Fields(c.roots), S3: store.S3{Endpoint: c.endpoint}}))
		if url, err := s.Resolve("GS://b/a"); (url == "gs://b/a") != c.reaches {
			t.Errorf("%v: got %q, %v", c, url, err)
		}
	}
	if _, err := store.New(store.Config{Roots: []string{"s3://a", "gs://b"}, S3: store.S3{Region: "r"}}); err == nil {
		t.Error("AWS and Google share a key")
	}
}
