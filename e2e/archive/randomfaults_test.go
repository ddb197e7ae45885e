package archive

import (
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
)

// outage is a proxy before a store that can make it fail.
type outage struct {
	endpoint     string
	down         atomic.Bool // requests do not reach the store
	losesReplies atomic.Bool // records of the archive are stored, but their writer does not learn it
	failures     atomic.Int64
}

func startOutageProxy(t *testing.T, endpoint string) *outage {
	store, err := url.Parse(endpoint)
	harness.NoError(t, err)
	o, proxy := new(outage), httputil.NewSingleHostReverseProxy(store)
	proxy.ErrorLog = log.New(io.Discard, "", 0) // Killed followers break their requests off.
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case o.down.Load():
			o.failures.Add(1)
			w.WriteHeader(http.StatusServiceUnavailable)
		case o.losesReplies.Load() && r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/archive/log/"):
			proxy.ServeHTTP(httptest.NewRecorder(), r)
			o.failures.Add(1)
			panic(http.ErrAbortHandler)
		default:
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	o.endpoint = server.URL
	return o
}

// fault disturbs a scenario while it calls work, and then ends the disturbance.
type fault struct {
	name   string
	during func(s *scenario, work func())
}

var (
	deadFollower = fault{"a dead follower", func(s *scenario, work func()) {
		s.step(s.follower.Kill)
		work()
		s.follower = s.follow()
	}}
	secondFollower = fault{"a second follower", func(s *scenario, work func()) {
		second := s.follow()
		work()
		if s.oneIn(2) {
			s.follower, second = second, s.follower
		}
		second.expectRunning()
		second.Kill()
	}}
	// The first follower continues a round that the second has long finished.
	pausedFollower = fault{"a paused follower", func(s *scenario, work func()) {
		s.step(func() { harness.NoError(s.t, s.follower.Cmd.Process.Signal(syscall.SIGSTOP)) })
		second := s.follow()
		work()
		second.awaitCovered(s.last().at)
		harness.NoError(s.t, s.follower.Cmd.Process.Signal(syscall.SIGCONT))
		s.step(nil)
		second.Stop()
	}}
	// The other followers take no base, so that restores also replay long parts of the history.
	newBases = fault{"new bases", func(s *scenario, work func()) {
		s.follower.Kill()
		s.follower = s.follow("--base-every", "2s")
		work()
		s.follower.await("a new base", func(context.Context) error {
			s.step(nil)
			return harness.ContainsAll(s.follower.Stderr.String(), "base backup ")
		})
		s.follower.Kill()
		s.follower = s.follow()
	}}
	killedGateway = fault{"a killed gateway", func(s *scenario, work func()) {
		s.step(s.source.crashGateway)
		work()
	}}
	deadWorker = fault{"a dead worker", func(s *scenario, work func()) {
		c, i := s.source.cluster, s.random.IntN(harness.Workers)
		s.step(c.Workers[i].Kill)
		work()
		c.StartWorker(i)
		c.AwaitWorker(i)
	}}
	storeOutage = fault{"an outage of the store", func(s *scenario, work func()) { s.failStore(&s.store.down, work) }}
	lostReplies = fault{"lost replies of the store", func(s *scenario, work func()) { s.failStore(&s.store.losesReplies, work) }}
)

func (s *scenario) failStore(failing *atomic.Bool, work func()) {
	s.store.failures.Store(0)
	failing.Store(true)
	work()
	s.follower.await("a failure of the store", func(context.Context) error {
		if s.store.failures.Load() == 0 {
			return errors.New("no request has failed")
		}
		return nil
	})
	failing.Store(false)
}
