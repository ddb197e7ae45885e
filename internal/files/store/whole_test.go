package store_test

import (
	"io"
	"net/http"
	"testing"

	"skein/internal/files/s3test"
	"skein/sqlstate"
)

func TestOpenWhole(t *testing.T) {
	s, server := s3Store(t)
	if _, _, err := s.OpenWhole(t.Context(), "a"); sqlstate.CodeOf(err) != sqlstate.UndefinedFile {
		t.Errorf("a missing object gives %v", err)
	}
	server.Inject(func(*http.Request) s3test.Fault { return s3test.Fault{Break: true, After: 100} })
	for length, requests := range map[int64]int{0: 1, 100: 1, 150: 2} {
		server.Put("data/a", []byte(large[:length]))
		server.Requests()
		r, size, err := s.OpenWhole(t.Context(), "a")
		check(err)
		if got, sent := must(io.ReadAll(r)), server.Requests(); size != length || string(got) != large[:length] || len(sent) != requests {
			t.Errorf("read %d of %d bytes with %q", len(got), length, sent)
		}
		r.Close()
	}
}
