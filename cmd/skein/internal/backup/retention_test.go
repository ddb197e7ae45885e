package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skein/cmd/skein/internal/archive"
	"skein/internal/files/s3test"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// writer does to a location what the backups and the follower of a cluster do. Each record covers an hour.
type writer struct {
	*location
	t       *testing.T
	o       Options
	cluster string
}

func newWriter(t *testing.T, o Options, cluster string) *writer {
	o.Out, o.Status, o.Jobs = io.Discard, io.Discard, 1
	s, err := o.OpenStore(true)
	must(t, err)
	t.Cleanup(s.Close)
	return &writer{&location{root: s.Root(), store: s}, t, o, cluster}
}

func (w *writer) newFile() file {
	data := []byte("rows")
	f := file{Path: fmt.Sprintf("data/t/%032x-00000000.arrow", rand.Uint64()), Bytes: int64(len(data)), SHA256: fmt.Sprintf("%x", sha256.Sum256(data))}
	must(w.t, w.store.Write(w.t.Context(), f.Path, data))
	return f
}

func (w *writer) record() *Chain {
	tail, err := w.archive().Tail(w.t.Context())
	must(w.t, err)
	hour := time.Hour.Microseconds()
	r := &archive.Record{Header: archive.Header{Chain: w.cluster, Cluster: w.cluster, After: tail.Next * hour, UpTo: (tail.Next + 1) * hour}}
	tail, err = w.archive().Append(w.t.Context(), tail, r)
	must(w.t, err)
	return &Chain{r.Chain, r.UpTo, tail.Next}
}

// backUp completes a backup, which is a base if it has a chain, and prunes.
func (w *writer) backUp(chain *Chain, files ...file) error {
	m := &manifest{Taken: time.Now().UTC(), Chain: chain, Catalog: &metastore.MetaSnapshot{ClusterID: w.cluster}, Tables: []*rows{{ID: 1, Files: files}}}
	if err := w.publish(w.t.Context(), m); err != nil {
		return err
	} else if chain != nil {
		m = nil
	}
	return w.prune(w.t.Context(), w.o, m)
}

func (w *writer) prints(command func(context.Context, Options) error, want string) {
	w.t.Helper()
	var out strings.Builder
	o := w.o
	o.Out = &out
	if err := command(w.t.Context(), o); err != nil || !strings.Contains(out.String(), want) {
		w.t.Fatalf("got %v and\n%swant %q", err, &out, want)
	}
}

func (w *writer) has(want bool, files ...file) {
	w.t.Helper()
	for i, f := range files {
		if got, err := w.store.Exists(w.t.Context(), f.Path); got != want || err != nil {
			w.t.Fatalf("file %d exists: %t, %v", i, got, err)
		}
	}
}

func TestOrdinaryBackupsBesideAnArchive(t *testing.T) {
	w := newWriter(t, Options{Location: t.TempDir(), Keep: 1}, "a")
	first, second, ordinary, running, abandoned := w.newFile(), w.newFile(), w.newFile(), w.newFile(), w.newFile()
	must(t, os.Chtimes(filepath.Join(w.root, abandoned.Path), time.Time{}, time.Now().Add(-2*abandonedByBase)))
	must(t, errors.Join(w.backUp(w.record(), first), w.backUp(w.record(), second), w.backUp(nil, first, ordinary), w.backUp(nil)))
	w.record()
	w.has(true, first, second, running)
	w.has(false, ordinary, abandoned)
	w.prints(List, "span  1970-01-01T02:00:00.000000Z to 1970-01-01T04:00:00.000000Z\n")

	w.o.KeepFor = time.Hour
	must(t, w.store.Write(t.Context(), second.Path, []byte("ROWS")))
	for _, err := range []error{w.backUp(nil), Verify(t.Context(), w.o)} {
		if err == nil || !strings.Contains(err.Error(), second.Path) {
			t.Fatalf("a damaged base gives %v", err)
		}
	}
	w.has(true, first)
	must(t, errors.Join(w.store.Write(t.Context(), second.Path, []byte("rows")), w.backUp(nil)))
	w.has(false, first)
	w.prints(Verify, "span  1970-01-01T03:00:00.000000Z to 1970-01-01T04:00:00.000000Z\nthe archive is intact")
}

func TestDamagedManifestOfABaseIsReplacedAndPruned(t *testing.T) {
	w := newWriter(t, Options{Location: t.TempDir(), KeepFor: time.Hour}, "a")
	must(t, w.backUp(w.record(), w.newFile()))
	must(t, w.store.Write(t.Context(), w.manifests[0], []byte("{")))
	if tail, err := w.archive().Tail(t.Context()); err != nil || !tail.NeedsBase || tail.Damage == nil || tail.Complete != 0 {
		t.Fatalf("%+v, %v", tail, err)
	}
	if err := w.backUp(w.record(), w.newFile()); sqlstate.CodeOf(err) != sqlstate.DataCorrupted {
		t.Fatalf("pruning beside a damaged base that is kept gives %v", err)
	}
	w.record()
	must(t, Prune(t.Context(), w.o))
	w.prints(List, "span  1970-01-01T03:00:00.000000Z to 1970-01-01T04:00:00.000000Z")
}

func TestOutdatedBackups(t *testing.T) {
	at := func(name string, taken, written int64) stored {
		return stored{name: name, taken: time.Unix(taken, 0), written: time.Unix(written, 0)}
	}
	all := []stored{at("a", 1, 1), {name: "b", chain: &Chain{}}, at("c", 3, 3), at("d", 0, 5), at("e", 7, 7), at("f", 1000, 9), at("g", 10, 10)}
	for _, c := range []struct {
		keep    int
		seconds time.Duration
		want    string
	}{{0, 0, ""}, {1, 0, "acde"}, {9, 0, ""}, {0, 1, "acd"}, {0, 4, "ac"}, {0, 5, "a"}, {0, 99, ""}, {4, 1, "a"}, {1, 4, "ac"}} {
		if doomed, _ := outdated(all, Options{Keep: c.keep, KeepFor: c.seconds * time.Second}, "f"); strings.Join(doomed, "") != c.want {
			t.Errorf("%+v removes %q", c, doomed)
		}
	}
	for _, want := range [][]string{{"a", "c"}, nil} {
		if doomed := superseded(all, archive.Base{Manifest: "b", Moment: 4e6}); !slices.Equal(doomed, want) {
			t.Errorf("the base %+v supersedes %q", all[1], doomed)
		}
		all[1].partial = true
	}
}

func TestPeriod(t *testing.T) {
	for text, want := range map[string]time.Duration{"7 days": 168 * time.Hour, "7d": 168 * time.Hour, "50ms": 50 * time.Millisecond, "7": 0, "0": 0, "-1h": 0, "1 day ago": 0, "": 0} {
		var p Period
		if err := p.Set(text); time.Duration(p) != want || (err != nil) != (want == 0) {
			t.Errorf("%q is %s, %v", text, &p, err)
		}
	}
}

func TestTakeOverOfAnArchive(t *testing.T) {
	o := Options{Location: t.TempDir()}
	a, b := newWriter(t, o, "a"), newWriter(t, o, "b")
	admits := func(want string) {
		t.Helper()
		for _, cluster := range []string{"a", "b", "c"} {
			if err := CheckLocation(t.Context(), o, cluster); (err == nil) != strings.Contains(want, cluster) {
				t.Fatalf("cluster %s: %v", cluster, err)
			}
		}
	}
	base := a.record()
	admits("a")
	must(t, errors.Join(a.backUp(base), a.setSuccessor(t.Context(), "b", &manifest{}, true)))
	admits("ab")
	late := a.record()
	admits("a")
	must(t, a.setSuccessor(t.Context(), "b", &manifest{}, true))
	base = b.record()
	admits("b")
	if err := a.backUp(late); sqlstate.CodeOf(err) != sqlstate.ObjectInUse {
		t.Fatalf("a base of the former cluster gives %v", err)
	}
	must(t, b.backUp(base))
	admits("b")
	b.prints(List, "gap   1970-01-01T03:00:00.000001Z to 1970-01-01T03:59:59.999999Z\nspan  1970-01-01T04:00:00.000000Z")
}

// TestPausedBackup stops a backup before each of its requests in turn. Meanwhile a follower reuses a file that
// the backup finds unused, and prunes one that it reuses.
func TestPausedBackup(t *testing.T) {
	onlyChanges := testtier.Reduced(t)
	for _, isBase := range []bool{false, true} {
		for request := 1; pauseBackup(t, isBase, onlyChanges, request); request++ {
		}
	}
}

func pauseBackup(t *testing.T, isBase, onlyChanges bool, request int) (paused bool) {
	s3 := s3test.Start(t)
	o := Options{Location: "s3://" + s3test.Bucket + "/b", S3: s3.Config()}
	w := newWriter(t, o, "a")
	place := func() *Chain {
		if isBase {
			return w.record()
		}
		return nil
	}
	reused, unused := w.newFile(), w.newFile()
	must(t, w.backUp(place(), reused, unused))
	chain := place()
	place()

	target, err := url.Parse(s3.URL)
	must(t, err)
	var mu sync.Mutex
	reached, done := make(chan struct{}), make(chan error, 1)
	pause, resume := context.WithCancel(t.Context())
	proxy := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		mu.Lock()
		if !onlyChanges || r.Method == http.MethodPut || r.Method == http.MethodDelete {
			if request--; request == 0 {
				close(reached)
				<-pause.Done()
			}
		}
		mu.Unlock()
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(out, r)
	}))
	defer proxy.Close()
	defer resume()
	o.S3.Endpoint, o.Keep, w.o.KeepFor = proxy.URL, 1, time.Hour
	if isBase {
		o.KeepFor = time.Hour
	}
	slow := newWriter(t, o, "a")
	go func() { done <- slow.backUp(chain, reused) }()
	select {
	case err := <-done:
		must(t, err)
		w.has(false, unused)
		return false
	case <-reached:
	}

	must(t, Verify(t.Context(), w.o))
	base := w.record()
	w.record()
	if err := w.backUp(base, unused); err != nil {
		if !strings.Contains(err.Error(), "removed during the backup") {
			t.Fatal(err)
		}
		must(t, w.backUp(base, w.newFile()))
	}
	resume()
	if err := <-done; err != nil && !strings.Contains(err.Error(), "removed during the backup") && !wasPruned(err) {
		t.Fatal(err)
	}
	w.prints(Verify, "span  "+archive.Span{From: base.Moment, To: base.Moment + time.Hour.Microseconds()}.String())
	return true
}
