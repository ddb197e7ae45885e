package bucket

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skein/sqlstate"
)

// testBackend has one object.
type testBackend struct {
	bytes.Buffer
	requests atomic.Int64
	// before may fail or delay a request.
	before func(ctx context.Context) error
}

func (b *testBackend) ReadAt(ctx context.Context, _ string, p []byte, offset int64) error {
	if b.requests.Add(1); b.before != nil {
		if err := b.before(ctx); err != nil {
			return err
		}
	}
	if int(offset)+len(p) > b.Len() {
		return fs.ErrNotExist
	}
	copy(p, b.Bytes()[offset:])
	return nil
}

func (b *testBackend) Create(context.Context, string) (Upload, error) { return b, nil }
func (b *testBackend) Commit() error                                  { return nil }
func (b *testBackend) Abort()                                         {}

type fixture struct {
	*testing.T
	backend *testBackend
	client  *Client
	object  Object
	content []byte // with the magic
	charged atomic.Int64
}

func newFixture(t *testing.T, size int, dir string, cacheBytes int64) *fixture {
	f := &fixture{T: t, backend: new(testBackend), content: append([]byte(magic), make([]byte, size)...)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(f.content[Start:])
	f.object = Object{Name: "c/1/2/3-4", Size: StoredSize(int64(len(f.content)))}
	f.open(dir, cacheBytes)
	w, err := f.client.Create(t.Context(), f.object)
	if err == nil {
		err = errors.Join(w.Append(f.content[Start:Start+size/3]), w.Append(f.content[Start+size/3:]), w.Commit())
	}
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *fixture) open(dir string, cacheBytes int64) {
	f.client = NewClient(Config{
		Backend: f.backend, CacheDir: dir, CacheBytes: cacheBytes, Room: func() bool { return true }, Charge: func(n int64) { f.charged.Add(n) },
	})
	f.client.work.Wait() // The cache has found its files.
	f.Cleanup(f.client.Close)
}

func (f *fixture) read(offset, size int) error {
	return f.client.Read(Range{f.object, int64(offset), int64(size)}, Access{}, func(got []byte) error {
		if !bytes.Equal(got, f.content[offset:offset+size]) {
			f.Errorf("the %d bytes at %d are wrong", size, offset)
		}
		return nil
	})
}

func (f *fixture) mustRead(offset, size int) {
	f.Helper()
	if err := f.read(offset, size); err != nil {
		f.Error(err)
	}
}

// expectRequests checks the number of requests since its last call, once all have ended.
func (f *fixture) expectRequests(want int64) {
	f.Helper()
	f.client.work.Wait()
	if got := f.backend.requests.Swap(0); got != want {
		f.Errorf("%d requests, want %d", got, want)
	}
}

func TestObjectsOfAllSizes(t *testing.T) {
	for _, end := range []int{Start + 1, contentBytes - 1, contentBytes, contentBytes + 1, 4 * contentBytes, 64*contentBytes + 1, 128 * contentBytes} {
		f := newFixture(t, end-Start, "", 0)
		f.mustRead(0, end)
		f.mustRead(end-1, 1)
		if err := f.read(end-1, 2); err == nil {
			t.Errorf("a read passes the end at %d", end)
		}
	}
}

func TestFormat(t *testing.T) {
	f := newFixture(t, 3, "", 0)
	if got, want := hex.EncodeToString(f.backend.Bytes()), "534b4f4201d9877ecefca3fd2767ccb6"; got != want {
		t.Errorf("the object is %s, want %s", got, want)
	}
}

// The object has ten times the size of the caches.
func TestConcurrentReadsBeyondTheCaches(t *testing.T) {
	const size, cacheBytes = 40 << 20, 4 << 20
	f := newFixture(t, size, t.TempDir(), cacheBytes)
	var readers sync.WaitGroup
	for seed := range uint64(4) {
		readers.Go(func() {
			random := rand.New(rand.NewPCG(seed, 1))
			for i := range 100 {
				offset, n := random.IntN(size-1<<20), 1+random.IntN(1<<random.IntN(20))
				f.client.Prefetch([]Range{{f.object, int64(offset + n/2), int64(n)}}, Access{Once: i%4 == 0})
				f.mustRead(offset, n)
			}
		})
	}
	readers.Wait()
	f.client.work.Wait()
	if used := f.client.Usage().CacheBytes; used > cacheBytes || f.charged.Load() > f.client.fetcher.memory {
		t.Errorf("the caches have %d bytes on disk, and %d in memory", used, f.charged.Load())
	}
	f.client.Trim(0)
	if f.client.Trim(cacheBytes); f.client.Usage().CacheBytes != 0 || f.charged.Load() != 0 || len(f.client.fetcher.byPage) > 0 {
		t.Errorf("trimmed caches have %d bytes on disk, and %d in memory", f.client.Usage().CacheBytes, f.charged.Load())
	}
}

func TestNearRangesShareARequest(t *testing.T) {
	f := newFixture(t, 8<<20, t.TempDir(), 1<<30)
	var tally Tally
	ranges := []Range{{f.object, 4 << 20, 10}, {f.object, 100, 10}, {f.object, 200 << 10, 10}}
	f.client.Prefetch(ranges, Access{Tally: &tally})
	for _, r := range ranges {
		f.mustRead(int(r.Offset), int(r.Size))
	}
	f.expectRequests(2)
	f.client.Prefetch(ranges, Access{Tally: &tally})
	if f.expectRequests(0); tally.Requests.Load() != 2 || tally.Bytes.Load() != 5*pageBytes || tally.CacheHits.Load() != 3 {
		t.Errorf("the tally has %d requests, %d bytes and %d hits", tally.Requests.Load(), tally.Bytes.Load(), tally.CacheHits.Load())
	}
}

func TestDiskCacheOutlastsARestartAndIsNotTrusted(t *testing.T) {
	const size = 3*extentBytes + 100
	dir := t.TempDir()
	f := newFixture(t, size, dir, 1<<30)
	f.mustRead(0, size)
	f.expectRequests(4)
	f.open(dir, 1<<30)
	f.mustRead(0, size)
	f.expectRequests(0)

	extents, err := filepath.Glob(filepath.Join(dir, "*", "*"))
	if err != nil || len(extents) != 4 {
		t.Fatalf("the extents are %v: %v", extents, err)
	}
	if err := errors.Join(os.Truncate(extents[0], 100), os.Rename(extents[1], extents[2])); err != nil {
		t.Fatal(err)
	}
	f.mustRead(0, size)
	f.expectRequests(3)
	f.mustRead(0, size)
	f.expectRequests(0)
}

func TestRestartFindsOnlyThePagesOfAnExtent(t *testing.T) {
	dir := t.TempDir()
	f := newFixture(t, extentBytes, dir, 1<<30)
	f.mustRead(300<<10, 10)
	f.mustRead(1500<<10, 10)
	f.expectRequests(2)
	f.open(dir, 1<<30)
	if got := f.client.Usage().CacheBytes; got != 2*pageBytes {
		t.Errorf("the cache has %d bytes", got)
	}
	f.mustRead(900<<10, 10)
	f.expectRequests(1)
	f.mustRead(300<<10, 10)
	f.mustRead(1500<<10, 10)
	f.expectRequests(0)
}

func TestFailures(t *testing.T) {
	refused := errors.New("connection refused")
	for name, tc := range map[string]struct {
		harm     func(*fixture)
		code     sqlstate.Code
		requests int64
	}{
		"missing":   {func(f *fixture) { f.backend.Reset() }, sqlstate.DataCorrupted, 1},
		"damaged":   {func(f *fixture) { f.backend.Bytes()[20]++ }, sqlstate.DataCorrupted, 2},
		"exchanged": {func(f *fixture) { f.object.Name += "5" }, sqlstate.DataCorrupted, 2},
		"refused":   {func(f *fixture) { f.backend.before = func(context.Context) error { return refused } }, sqlstate.IOError, maxAttempts},
		"no bucket": {func(f *fixture) { f.client.backend = nil }, sqlstate.IOError, 0},
		"silent": {func(f *fixture) {
			f.client.fetcher.patience = time.Millisecond
			f.backend.before = func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		}, sqlstate.IOError, 2},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 1000, t.TempDir(), 1<<30)
			tc.harm(f)
			if err := f.read(0, 100); sqlstate.CodeOf(err) != tc.code || !IsError(err) {
				t.Errorf("the error is %v, want %s", err, tc.code)
			}
			f.expectRequests(tc.requests)
		})
	}
}

func TestOutageFailsReadsAtOnceAndEnds(t *testing.T) {
	f := newFixture(t, 1<<20, t.TempDir(), 1<<30)
	f.mustRead(0, 10)
	f.expectRequests(1)
	refused := errors.New("connection refused")
	f.backend.before = func(context.Context) error { return refused }
	if err := f.read(500<<10, 10); !errors.Is(err, refused) || !errors.Is(f.client.Usage().Failure, refused) {
		t.Fatal(err)
	}
	f.expectRequests(maxAttempts)
	f.client.fetcher.retryAt = time.Now().Add(time.Hour)
	if err := f.read(900<<10, 10); !errors.Is(err, refused) {
		t.Fatal(err)
	}
	f.mustRead(0, 10)
	f.expectRequests(0)

	f.backend.before, f.client.fetcher.retryAt = nil, time.Time{}
	if f.mustRead(900<<10, 10); f.client.Usage().Failure != nil {
		t.Error("the failure outlasts a success")
	}
}

// No request is answered before the bound is reached, so the reads would hang if they ran one by one.
func TestRequestsRunTogetherUpToTheBound(t *testing.T) {
	const stride = (gapPages + 2) * pageBytes
	f := newFixture(t, 2*maxRunning*stride, t.TempDir(), 1<<30)
	var running, most atomic.Int64
	full := make(chan struct{})
	release := sync.OnceFunc(func() { close(full) })
	f.client.fetcher.patience = time.Hour
	f.backend.before = func(context.Context) error {
		defer running.Add(-1)
		n := running.Add(1)
		if n == maxRunning {
			release()
		} else if n > maxRunning {
			most.Store(n)
		}
		<-full
		return nil
	}
	var ranges []Range
	for i := range 2 * maxRunning {
		ranges = append(ranges, Range{f.object, int64(i * stride / frameBytes * contentBytes), 1})
	}
	f.client.fetcher.memory, f.client.fetcher.mostBytes = 1<<30, 1<<30
	f.client.Prefetch(ranges, Access{})
	for _, r := range ranges {
		f.mustRead(int(r.Offset), 1)
	}
	if f.expectRequests(2 * maxRunning); most.Load() > 0 {
		t.Errorf("%d requests have run at once", most.Load())
	}
}
