package store_test

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"

	"skein/internal/exec/mem"
	"skein/internal/files/s3test"
	"skein/internal/files/source"
	"skein/internal/files/store"
	"skein/sqlstate"
)

const cacheBlock, cacheBudget = 64 << 10, 2 << 20

func readRange(ctx context.Context, s *store.Store, offset, length int64) (string, error) {
	f, err := s.OpenFile(ctx, "a")
	if err != nil {
		return "", err
	}
	r, err := f.OpenRange(ctx, offset, length)
	if err != nil {
		return "", err
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	return string(data), err
}

func TestCache(t *testing.T) {
	process := mem.NewBudget("process", cacheBudget, nil)
	cache := store.NewCache(mem.NewBudget("node", cacheBudget, process))
	s, server := s3Store(t)
	expect := func(snapshot string, offset, length int64, methods string) {
		t.Helper()
		server.Requests()
		if must(readRange(t.Context(), s.Cached(cache, snapshot), offset, length)) != string(server.Get("data/a")[offset:][:length]) {
			t.Errorf("the range at %d is wrong", offset)
		}
		sent := server.Requests()
		for i := range sent {
			sent[i], _, _ = strings.Cut(sent[i], " ")
		}
		if strings.Join(sent, " ") != methods || cache.Bytes() > cacheBudget/2 {
			t.Errorf("sent %q, want %q; the cache has %d bytes", sent, methods, cache.Bytes())
		}
	}
	for version, snapshot := range []string{"1", "2"} { // The object is replaced by one of the same size.
		server.Put("data/a", []byte(large[version:][:cacheBudget]))
		expect(snapshot, cacheBlock+5, 1000, "HEAD GET")
		expect(snapshot, 0, cacheBudget, "GET") // too large to be kept
		expect(snapshot, cacheBlock, 2000, "")
		expect(snapshot, 7, 3*cacheBlock, "GET GET") // around the cached block
	}
	expect("3", 0, 10, "HEAD")
	expect("", 0, 10, "HEAD")
	expect("", 0, 10, "HEAD")
	for i := int64(4); i < 24; i++ {
		expect("3", i*cacheBlock, 10, "GET")
	}
	expect("3", 23*cacheBlock, 10, "")
	expect("3", 0, 10, "GET")
	check(must(s.Cached(cache, "3").OpenFile(t.Context(), "a")).(source.Prefetcher).Prefetch(t.Context(), 0, 3*cacheBlock))
	expect("3", 0, 3*cacheBlock, "")

	// Blocks of two versions are never mixed.
	server.Put("data/a", []byte(large[2:][:cacheBudget]))
	if _, err := readRange(t.Context(), s.Cached(cache, "3"), 2*cacheBlock, 2*cacheBlock); sqlstate.CodeOf(err) != sqlstate.IOError {
		t.Errorf("a replaced object gives %v", err)
	}
	expect("3", 2*cacheBlock, 2*cacheBlock, "HEAD GET")

	check(mem.NewBudget("gateway", 0, process).Reserve("sort", cacheBudget))
	if expect("3", 0, 10, "HEAD GET"); cache.Bytes() != 0 {
		t.Errorf("the cache keeps %d bytes of a full budget", cache.Bytes())
	}
}

// Readers share downloads, while others are canceled in the middle of theirs.
func TestCacheWithCanceledReaders(t *testing.T) {
	s, server := s3Store(t)
	s = s.Cached(store.NewCache(mem.NewBudget("node", cacheBudget, nil)), "1")
	const size = cacheBudget + 123
	server.Put("data/a", []byte(large[:size]))
	cancels := make(chan context.CancelFunc, 400)
	server.Inject(func(*http.Request) (none s3test.Fault) {
		select {
		case cancel := <-cancels:
			cancel()
		default:
		}
		return none
	})
	var readers sync.WaitGroup
	for seed := range uint64(8) {
		readers.Go(func() {
			random := rand.New(rand.NewPCG(seed/2, 1))
			for range 50 {
				ctx, cancel := context.WithCancel(t.Context())
				if seed%2 == 0 {
					cancels <- cancel
				}
				offset := random.Int64N(size)
				length := min(random.Int64N(4*cacheBlock), size-offset)
				if got, err := readRange(ctx, s, offset, length); err == nil && got != large[offset:][:length] || err != nil && ctx.Err() == nil {
					t.Errorf("%d bytes at %d are wrong: %v", length, offset, err)
				}
				cancel()
			}
		})
	}
	readers.Wait()
}
