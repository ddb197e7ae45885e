package coldstore_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skein/internal/files/coldstore"
	"skein/internal/files/s3test"
	"skein/internal/files/store"
	"skein/sqlstate"
)

const location = "s3://" + s3test.Bucket + "/cold"

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t testing.TB, location string, settings store.S3) *coldstore.Bucket {
	t.Helper()
	b, err := coldstore.Open(coldstore.Config{Location: location, S3: settings})
	check(t, err)
	t.Cleanup(b.Close)
	return b
}

func randomBytes(n int) []byte {
	data := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

func upload(ctx context.Context, b *coldstore.Bucket, name string, data []byte) error {
	u, err := b.Create(ctx, name)
	if err != nil {
		return err
	}
	defer u.Abort()
	if _, err := u.Write(data); err != nil {
		return err
	}
	return u.Commit()
}

func expectLost(t *testing.T, what string, err error) {
	t.Helper()
	if !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s: got %v, want a missing object", what, err)
	}
}

func expectOutage(t *testing.T, what string, err error, cause string) {
	t.Helper()
	if sqlstate.CodeOf(err) != sqlstate.IOError || errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), cause) {
		t.Errorf("%s: got %v, want an outage with %q", what, err, cause)
	} else if strings.Contains(err.Error(), s3test.SecretAccessKey) || strings.Contains(err.Error(), s3test.AccessKeyID) {
		t.Errorf("%s: %v has a credential", what, err)
	} else if strings.Contains(err.Error(), "127.0.0.1") {
		t.Errorf("%s: %v has the endpoint", what, err)
	}
}

func TestContract(t *testing.T) {
	t.Run("folder", func(t *testing.T) { checkContract(t, open(t, t.TempDir(), store.S3{})) })
	t.Run("gofakes3", func(t *testing.T) { checkContract(t, open(t, location, s3test.Start(t).Config())) })
}

var weed = flag.String("weed", "", "the program of SeaweedFS")

func TestSeaweedFS(t *testing.T) {
	if *weed == "" {
		t.Skip("make test-seaweedfs runs this test")
	}
	settings, _ := s3test.StartSeaweedFS(t, *weed)
	checkContract(t, open(t, location, settings))
	expectOutage(t, "a missing bucket", open(t, "s3://absent/cold", settings).ReadAt(t.Context(), "a", make([]byte, 1), 0), "NoSuchBucket")
}

func checkContract(t *testing.T, b *coldstore.Bucket) {
	ctx, large := t.Context(), randomBytes(17<<20+5) // in three parts
	check(t, upload(ctx, b, "c/1/2/3-a", large))
	check(t, upload(ctx, b, "c/1/2/4-b", large[:100]))
	check(t, upload(ctx, b, "c/12/2/5-c", nil))
	aborted, err := b.Create(ctx, "c/1/2/6-d")
	check(t, err)
	_, err = aborted.Write(large)
	check(t, err)
	aborted.Abort()

	for _, r := range [][2]int{{0, 1}, {8<<20 - 3, 4 << 20}, {len(large) - 7, 7}, {0, len(large)}} {
		got := make([]byte, r[1])
		if check(t, b.ReadAt(ctx, "c/1/2/3-a", got, int64(r[0]))); !bytes.Equal(got, large[r[0]:][:r[1]]) {
			t.Errorf("the range %v has other bytes", r)
		}
	}
	p := make([]byte, 10)
	expectLost(t, "across the end", b.ReadAt(ctx, "c/1/2/4-b", p, 91))
	expectLost(t, "at the end", b.ReadAt(ctx, "c/1/2/4-b", p, 100))
	expectLost(t, "an empty object", b.ReadAt(ctx, "c/12/2/5-c", p, 0))
	expectLost(t, "an aborted upload", b.ReadAt(ctx, "c/1/2/6-d", p, 0))
	_, err = b.Read(ctx, "c/pins/1")
	expectLost(t, "Read", err)

	check(t, b.WriteNew(ctx, "c/pins/1", []byte("first")))
	if err := b.WriteNew(ctx, "c/pins/1", []byte("second")); sqlstate.CodeOf(err) != sqlstate.DuplicateFile {
		t.Errorf("a second exclusive write: %v", err)
	}
	check(t, b.Write(ctx, "c/pins/1", []byte("third")))
	if got, err := b.Read(ctx, "c/pins/1"); string(got) != "third" {
		t.Errorf("read %q, %v", got, err)
	}

	expectNames := func(prefix string, want map[string]int64) {
		t.Helper()
		got := map[string]int64{}
		check(t, b.Walk(ctx, prefix, func(name string, size int64) error {
			got[name] = size
			return nil
		}))
		if !maps.Equal(got, want) {
			t.Errorf("beneath %q: got %v, want %v", prefix, got, want)
		}
	}
	expectNames("c/1/", map[string]int64{"c/1/2/3-a": int64(len(large)), "c/1/2/4-b": 100})
	expectNames("other/", nil)
	check(t, b.Remove(ctx, "c/1/2/3-a"))
	check(t, b.Remove(ctx, "c/1/2/3-a"))
	expectNames("c/1", map[string]int64{"c/1/2/4-b": 100, "c/12/2/5-c": 0})
	expectNames("", map[string]int64{"c/1/2/4-b": 100, "c/12/2/5-c": 0, "c/pins/1": 5})
	if err := b.Walk(ctx, "", func(string, int64) error { return fs.SkipAll }); err != fs.SkipAll {
		t.Errorf("Walk has returned %v in place of its visitor's error", err)
	}
	if err := b.Remove(ctx, "../outside"); err == nil {
		t.Error("a name may leave the bucket")
	}
}

func expectOnlyOutages(t *testing.T, b *coldstore.Bucket, cause string) {
	t.Helper()
	ctx := t.Context()
	_, err := b.Read(ctx, "c/a")
	expectOutage(t, "Read", err, cause)
	expectOutage(t, "ReadAt", b.ReadAt(ctx, "c/a", make([]byte, 1), 0), cause)
	expectOutage(t, "Create", upload(ctx, b, "c/a", []byte("a")), cause)
	expectOutage(t, "Write", b.Write(ctx, "c/a", []byte("a")), cause)
	expectOutage(t, "WriteNew", b.WriteNew(ctx, "c/a", []byte("a")), cause)
	expectOutage(t, "Remove", b.Remove(ctx, "c/a"), cause)
	expectOutage(t, "Walk", b.Walk(ctx, "c/", func(string, int64) error { return nil }), cause)
}

func TestOutagesAreNoMissingObjects(t *testing.T) {
	server, absent := s3test.Start(t), filepath.Join(t.TempDir(), "unmounted")
	expectOnlyOutages(t, open(t, absent, store.S3{}), "cannot use the folder")
	if _, err := os.Stat(absent); err == nil {
		t.Error("the folder was created")
	}
	expectOnlyOutages(t, open(t, "s3://absent/cold", server.Config()), "NoSuchBucket")
	refused := server.Config()
	refused.AccessKeyID = "another"
	expectOnlyOutages(t, open(t, location, refused), "403")
	server.Inject(func(*http.Request) s3test.Fault { return s3test.Fault{Status: http.StatusNotFound} }) // as from a proxy
	expectOnlyOutages(t, open(t, location, server.Config()), "")
}

func TestUnreachableStoreGivesOnlyTheCause(t *testing.T) {
	t.Parallel()
	stopped := httptest.NewServer(nil)
	stopped.Close()
	settings := s3test.Start(t).Config()
	settings.Endpoint = stopped.URL
	b := open(t, location, settings)
	expectOutage(t, "Walk", b.Walk(t.Context(), "c/", func(string, int64) error { return nil }), "connection refused")
}

func TestReadAtIsOneRequest(t *testing.T) {
	server := s3test.Start(t)
	server.Put("cold/a", randomBytes(1000))
	b := open(t, location, server.Config())
	for cause, fault := range map[string]s3test.Fault{
		"":                   {},
		"SlowDown":           {Status: http.StatusServiceUnavailable, Code: "SlowDown"},
		"InvalidObjectState": {Status: http.StatusForbidden, Code: "InvalidObjectState"},
		"after 10 of 100":    {Break: true, After: 10},
	} {
		server.Inject(func(*http.Request) s3test.Fault { return fault })
		if err := b.ReadAt(t.Context(), "a", make([]byte, 100), 50); cause == "" {
			check(t, err)
		} else {
			expectOutage(t, "ReadAt", err, cause)
		}
		if got := server.Requests(); len(got) != 1 || !strings.HasPrefix(got[0], "GET /bucket/cold/a") {
			t.Errorf("with %+v, the requests are %q", fault, got)
		}
	}
}

func TestWrongRangesAreErrors(t *testing.T) {
	for name, answer := range map[string]struct {
		contentRange, etag string
		length             int
	}{
		"the whole object": {"", `"1"`, 1000},
		"a proxy's page":   {"", "", 10},
		"another offset":   {"bytes 0-99/1000", `"1"`, 100},
		"a shorter range":  {"bytes 50-59/1000", `"1"`, 10},
		"a shorter body":   {"bytes 50-149/1000", `"1"`, 10},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if answer.etag != "" {
				w.Header().Set("ETag", answer.etag)
			}
			if answer.contentRange != "" {
				w.Header().Set("Content-Range", answer.contentRange)
				w.WriteHeader(http.StatusPartialContent)
			}
			w.Write(make([]byte, answer.length))
		}))
		expectOutage(t, name, open(t, location, store.S3{Endpoint: server.URL}).ReadAt(t.Context(), "a", make([]byte, 100), 50), "cannot read")
		server.Close()
	}
}

func TestReadsKeepTheirConnections(t *testing.T) {
	const readers = 64
	var connections atomic.Int32
	var round atomic.Pointer[sync.WaitGroup]
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		arrivals := round.Load()
		arrivals.Done()
		arrivals.Wait() // All readers are in flight at once.
		w.Header().Set("Content-Range", "bytes 0-9999/10000")
		w.WriteHeader(http.StatusPartialContent)
		w.Write(make([]byte, 10_000))
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	server.Start()
	defer server.Close()
	b := open(t, location, store.S3{Endpoint: server.URL})
	for range 3 {
		var arrivals, reads sync.WaitGroup
		arrivals.Add(readers)
		round.Store(&arrivals)
		for range readers {
			reads.Go(func() {
				if err := b.ReadAt(t.Context(), "a", make([]byte, 10_000), 0); err != nil {
					t.Error(err)
				}
			})
		}
		reads.Wait()
	}
	if got := connections.Load(); got != readers {
		t.Errorf("%d readers have opened %d connections", readers, got)
	}
}

func TestUploadsAreHashedOnlyOnDemand(t *testing.T) {
	server := s3test.Start(t)
	b := open(t, location, server.Config())
	var demands bool
	server.Inject(func(r *http.Request) s3test.Fault {
		hasMD5, hasSHA := r.Header.Get("Content-MD5") != "", r.Header.Get("X-Amz-Content-Sha256") != "UNSIGNED-PAYLOAD"
		demands = demands || strings.HasSuffix(r.URL.Path, "/locked")
		if r.Method == http.MethodPut && !demands && (hasMD5 || hasSHA) {
			t.Errorf("%s has hashes", r.URL)
		}
		if demands && !hasMD5 { // as with Object Lock
			return s3test.Fault{Status: http.StatusBadRequest, Code: "InvalidRequest"}
		}
		return s3test.Fault{}
	})
	check(t, upload(t.Context(), b, "small", randomBytes(10)))
	check(t, upload(t.Context(), b, "large", randomBytes(17<<20)))
	expectOutage(t, "the first upload", upload(t.Context(), b, "locked", randomBytes(10)), "InvalidRequest")
	check(t, upload(t.Context(), b, "locked", randomBytes(10)))
}

func TestBadLocations(t *testing.T) {
	for _, location := range []string{"", "https://user:secret@host/x", "s3://user:secret@bucket/x", "s3://", "s3://lake-*/x", "s3://bucket/a//b", "s3://bucket/../x"} {
		_, err := coldstore.Open(coldstore.Config{Location: location, S3: store.S3{Endpoint: "http://127.0.0.1:1"}})
		if err == nil || !strings.HasPrefix(err.Error(), "bucket") || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "file_roots") {
			t.Errorf("%q: %v", location, err)
		}
	}
}
