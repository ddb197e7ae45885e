package archive

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

// withPausedBases returns the server's bucket behind a proxy that holds back the files of base backups until resume.
func withPausedBases(t *testing.T, server *s3test.Server) (_ *location, resume func()) {
	target, err := url.Parse(server.URL)
	harness.NoError(t, err)
	paused, resume := context.WithCancel(t.Context())
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/data/") {
			<-paused.Done()
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return newBucket(t, proxy.URL), resume
}

func TestSecondFollowerKeepsTheHistoryOfABase(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, server := startFlock(t), s3test.Start(t)
	src.exec("CALL skein.set_setting('history_retention', '0')")
	loc, resume := withPausedBases(t, server)
	first := loc.startFollower(src, "--interval", "5m") // So the second one has the last poll.
	first.await("the chain", func(context.Context) error {
		return harness.ContainsAll(strings.Join(server.Keys(), " "), "/archive/log/")
	})
	before := src.now()
	src.exec("DELETE FROM birds WHERE id = 1", "DELETE FROM nests WHERE twigs = 2") // A base without rows would not pause.
	same, _ := withPausedBases(t, server)
	second := same.startFollower(src)
	second.awaitMore("rounds_total", 3)
	src.exec("VACUUM")
	resume()
	first.AwaitLog("base backup")
	first.expectLogged("has failed", 0)
	second.Kill()
	first.Stop()
	harness.ExpectRows(t, loc.restore(before).sql, "SELECT count(*) FROM birds, nests", "9")
}
