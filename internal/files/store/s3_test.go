package store_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/internal/files/s3test"
	"skein/internal/files/store"
	"skein/sqlstate"
)

func s3Store(t *testing.T, change ...func(*store.S3)) (*store.Store, *s3test.Server) {
	server := s3test.Start(t)
	c := server.Config()
	c.Timeout = 5 * time.Second // also shortens the pauses between attempts
	for _, f := range change {
		f(&c)
	}
	s := must(store.New(store.Config{Roots: []string{s3Root}, S3: c}))
	t.Cleanup(s.Close)
	return s, server
}

func TestS3PathsOutsideSendNoRequest(t *testing.T) {
	s, server := s3Store(t)
	for _, name := range []string{
		"s3://bucket/data2/a", "s3://bucket/a", "s3://bucket", "s3://bucket2/data/a", "s3://bucket/dat*/a", "s3://*/data/a", "/data/a",
		"../a", s3Root + "../a", s3Root + "..", s3Root + "%2e%2E/a", s3Root + "..%2fa", s3Root + "%252e%252e/a", s3Root + `..\a`,
		s3Root + "k=a%2F..%2F..%2Fb/f", s3Root + "a%5Cb%2F..%2F..%2Ff", s3Root + "%2e/%2e%2e/f", s3Root + "/%2F..%2Ff", s3Root + "a/../f",
		"gs://bucket/a", "gs://bucket2/data/a", "gs://bucket/data/../a", "gs://id:hunter2@bucket/data/a",
		"s3://id:hunter2@bucket/data/a", "s3://bucket?endpoint=" + server.URL + "/data/a", server.URL + "/bucket/data/a",
	} {
		_, err := read(t.Context(), s, name)
		wantCode(t, err, sqlstate.InsufficientPrivilege, "file_roots")
		if strings.Contains(err.Error(), "hunter2") {
			t.Error(err)
		}
		wantCode(t, write(t.Context(), s, name, ""), sqlstate.InsufficientPrivilege, "file_roots")
	}
	if got := server.Requests(); len(got) > 0 {
		t.Errorf("sent %q", got)
	}
	check(write(t.Context(), s, "a?acl&versionId=1", ""))
	if got := server.Keys(); !slices.Equal(got, []string{"data/a?acl&versionId=1"}) {
		t.Errorf("a query is part of the key, but the keys are %q", got)
	}
}

func TestS3IgnoresTheSDKsEnvironment(t *testing.T) {
	other := s3test.Start(t)
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKeyID)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretAccessKey)
	t.Setenv("AWS_ENDPOINT_URL", other.URL)
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", other.URL)
	s, server := s3Store(t, func(c *store.S3) { c.AccessKeyID, c.SecretAccessKey = "", "" })
	server.Put("data/a", []byte("a"))
	_, err := read(t.Context(), s, "a")
	wantCode(t, err, sqlstate.InsufficientPrivilege, "s3_access_key_id")
	if got := other.Requests(); len(got) > 0 {
		t.Errorf("sent %q", got)
	}
}

func TestS3GlobListsOnlyItsPrefix(t *testing.T) {
	s, server := s3Store(t)
	for _, key := range strings.Fields("x/p1 x/p2 x/p3 x/p4 x/p5 x/p6 x/p7 x/p8/ x/p9/deep x/q y/p1") {
		server.Put("data/"+key, nil)
	}
	failed := false
	server.Inject(func(r *http.Request) (f s3test.Fault) {
		if r.URL.Query().Has("continuation-token") && !failed {
			failed, f.Break, f.After = true, true, 100
		}
		return f
	})
	if got := names(s3Root, must(s.List(t.Context(), "x/p*", nil))); got != "x/p1 x/p2 x/p3 x/p4 x/p5 x/p6 x/p7" || !failed {
		t.Errorf("listed %s, with a broken page: %t", got, failed)
	}
	for _, r := range server.Requests() {
		probe := strings.HasSuffix(r, "_delta_log%2F") || strings.HasSuffix(r, ".hoodie%2F") || strings.HasSuffix(r, "metadata%2F")
		if strings.Contains(r, "list-type") && !probe && !strings.Contains(r, "prefix=data%2Fx%2Fp") {
			t.Errorf("sent %s", r)
		}
	}
	server.Inject(func(r *http.Request) (f s3test.Fault) {
		if r.URL.Query().Has("continuation-token") {
			f.Status = http.StatusServiceUnavailable
		}
		return f
	})
	_, err := s.List(t.Context(), "x/", nil)
	wantCode(t, err, sqlstate.IOError, "status 503")
}

func TestS3DownloadFailures(t *testing.T) {
	content := large[:100_000]
	for name, c := range map[string]struct {
		fault func(server *s3test.Server, r *http.Request, n int) s3test.Fault
		want  string // in the error
	}{
		"every transfer breaks": {fault: func(*s3test.Server, *http.Request, int) s3test.Fault { return s3test.Fault{Break: true, After: 9_999} }},
		"one stall": {fault: func(_ *s3test.Server, _ *http.Request, n int) s3test.Fault {
			return s3test.Fault{Stall: n == 0, After: 500}
		}},
		"no progress": {want: "broke off 4 times at byte 500", fault: func(_ *s3test.Server, _ *http.Request, n int) s3test.Fault {
			return s3test.Fault{Break: true, After: max(0, 500-500*n)}
		}},
		"outage": {want: "status 500", fault: func(_ *s3test.Server, _ *http.Request, n int) s3test.Fault {
			return s3test.Fault{Break: true, After: 500, Status: 500 * min(n, 1)}
		}},
		"replaced": {want: "changed while it was read", fault: func(server *s3test.Server, _ *http.Request, n int) s3test.Fault {
			if n == 1 {
				server.Put("data/a", []byte(large[1:len(content)+1]))
			}
			return s3test.Fault{Break: n == 0, After: 500}
		}},
		"range ignored": {want: "requested range", fault: func(_ *s3test.Server, r *http.Request, n int) s3test.Fault {
			r.Header.Del("Range")
			return s3test.Fault{Break: n == 0, After: 500}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s, server := s3Store(t, func(c *store.S3) { c.Timeout = time.Second })
			server.Put("data/a", []byte(content))
			e, n := must(s.List(t.Context(), "a", nil))[0], -1
			server.Inject(func(r *http.Request) s3test.Fault { n++; return c.fault(server, r, n) })
			got, err := readEntry(t.Context(), s, e)
			if c.want != "" {
				wantCode(t, err, sqlstate.IOError, c.want)
			} else if got != content || err != nil {
				t.Errorf("read %d bytes, %v", len(got), err)
			}
		})
	}
}

func TestS3StalledDownloadIsCancelled(t *testing.T) {
	s, server := s3Store(t, func(c *store.S3) { c.Timeout = time.Hour })
	server.Put("data/a", []byte("abc"))
	f := must(s.File(must(s.List(t.Context(), "a", nil))[0]))
	server.Inject(func(*http.Request) s3test.Fault { return s3test.Fault{Stall: true, After: 1} })
	ctx, cancel := context.WithCancel(t.Context())
	r := must(f.OpenRange(ctx, 0, 3))
	defer r.Close()
	must(r.Read(make([]byte, 3)))
	go cancel()
	if _, err := io.ReadAll(r); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestS3UploadFailures(t *testing.T) {
	s, server := s3Store(t)
	for _, failures := range []int{100, 1} {
		server.Put("data/a", []byte("old"))
		left := failures
		server.Inject(func(r *http.Request) (f s3test.Fault) {
			if r.URL.Query().Get("partNumber") == "2" && left > 0 {
				left--
				f.Status = http.StatusInternalServerError
			}
			return f
		})
		err, want := write(t.Context(), s, "a", large), large
		if failures > 1 {
			wantCode(t, err, sqlstate.IOError, "status 500")
			want = "old"
		}
		if string(server.Get("data/a")) != want || server.OpenUploads() != 0 {
			t.Errorf("after %d failures (%v), the object has %d bytes and %d uploads are open", failures, err, len(server.Get("data/a")), server.OpenUploads())
		}
	}
}

// A caller that removes the file after a cancellation must not be overtaken by its own upload.
func TestS3CommitOutlastsACancellation(t *testing.T) {
	s, server := s3Store(t)
	ctx, cancel := context.WithCancel(t.Context())
	server.Inject(func(*http.Request) s3test.Fault {
		cancel()
		return s3test.Fault{}
	})
	if err := write(ctx, s, "a", "new"); err != nil || string(server.Get("data/a")) != "new" {
		t.Errorf("the object is %q, error %v", server.Get("data/a"), err)
	}
}

func TestS3PathsWithinTheRoot(t *testing.T) {
	s, server := s3Store(t)
	for _, key := range []string{"data/f", "data/k=a%2F..%2Fb/f", "data/k=a%2F.%2Fb/f", "data/t/k=..%2F..%2F..%2Fb/f"} {
		server.Put(key, []byte(key))
		for _, bucket := range []string{"s3://bucket/", "gs://bucket/"} {
			if got, err := read(t.Context(), s, bucket+key); got != key {
				t.Errorf("%s%s has %q, %v", bucket, key, got, err)
			}
		}
	}
	_, err := must(store.New(store.Config{Roots: []string{s3Root}, S3: store.S3{Region: "r"}})).Resolve("gs://bucket/data/f")
	wantCode(t, err, sqlstate.InsufficientPrivilege, "file_roots")
}

func TestS3TooManyRequests(t *testing.T) {
	s, server := s3Store(t)
	n := 0
	server.Inject(func(*http.Request) s3test.Fault { n++; return s3test.Fault{Status: n % 2 * http.StatusTooManyRequests} })
	check(write(t.Context(), s, "a", "abc"))
	if got, err := readEntry(t.Context(), s, must(s.Stat(t.Context(), "a"))); got != "abc" {
		t.Errorf("read %q, %v", got, err)
	}
	server.Inject(func(*http.Request) s3test.Fault { return s3test.Fault{Status: http.StatusTooManyRequests} })
	_, err := s.Stat(t.Context(), "a")
	wantCode(t, err, sqlstate.IOError, "status 429")

	s, server = s3Store(t, func(c *store.S3) { c.Timeout = time.Hour })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	server.Inject(func(*http.Request) s3test.Fault {
		return s3test.Fault{Status: http.StatusTooManyRequests, RetryAfter: "3600"}
	})
	answered := &httptrace.ClientTrace{PutIdleConn: func(error) { go cancel() }}
	if _, err := s.Stat(httptrace.WithClientTrace(ctx, answered), "a"); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled wait returned %v", err)
	}
}
