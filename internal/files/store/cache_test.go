package store_test

import (
	"io"
	"testing"

	"skein/internal/exec/mem"
	"skein/internal/files/store"
)

func TestCache(t *testing.T) {
	const limit = 100_000
	process := mem.NewBudget("process", limit, nil)
	cache := store.NewCache(mem.NewBudget("node", limit, process))
	s, server := s3Store(t)
	s = s.Cached(cache)
	expect := func(offset, length int64, requests int) {
		t.Helper()
		f := must(s.File(must(s.Stat(t.Context(), "a"))))
		server.Requests()
		r := must(f.OpenRange(t.Context(), offset, length))
		defer r.Close()
		if string(must(io.ReadAll(r))) != string(server.Get("data/a")[offset:][:length]) {
			t.Errorf("the range at %d is wrong", offset)
		}
		if got := server.Requests(); len(got) != requests || cache.Bytes() > limit/2 {
			t.Errorf("sent %q, want %d requests; the cache has %d bytes", got, requests, cache.Bytes())
		}
	}
	for version := range 2 { // The object is replaced by one of the same size.
		server.Put("data/a", []byte(large[version:][:limit]))
		expect(5, 1000, 1)
		expect(0, limit, 1) // too large to be kept
		expect(5, 1000, 0)
	}
	for i := range int64(10) {
		expect(i, 10_000, 1)
	}
	expect(9, 10_000, 0)
	expect(0, 10_000, 1)

	check(mem.NewBudget("gateway", 0, process).Reserve("sort", limit))
	if cache.Bytes() != 0 {
		t.Errorf("the cache keeps %d bytes of a full budget", cache.Bytes())
	}
	process.Release(limit)
	server.Put("data/a", []byte("small"))
	expect(0, 5, 1)
	expect(1, 3, 0)
}
