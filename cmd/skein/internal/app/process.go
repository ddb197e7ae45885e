package app

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"skein/cmd/skein/internal/console"
	"skein/cmd/skein/internal/ops"
	"skein/exec"
	"skein/flightproto"
	"skein/gateway"
	"skein/internal/base/certfiles"
	"skein/internal/base/cpusched"
	"skein/internal/base/hlc"
	"skein/internal/cli/config"
	"skein/internal/files/coldstore"
	"skein/internal/files/store"
	"skein/internal/metastore"
)

// errStarting is the readiness error of a process during startup.
var errStarting = errors.New("starting")

// errStopping is the readiness error of a process during shutdown.
var errStopping = errors.New("stopping")

// process is what the serving commands share: components (parts) that stop in reverse order, the HTTP server, and a
// channel for the failure of a part.
type process struct {
	settings config.Process
	logger   *slog.Logger
	registry *prometheus.Registry
	scrapes  ops.ScrapeGate
	failed   chan error
	ready    atomic.Pointer[func() error]
	parts    []part
	// drain makes a worker transfer its leaderships and finish its in-flight work while its server still answers.
	drain func(context.Context) error
	// cacheBytes is the capacity of the worker's cache, or 0 without a worker.
	cacheBytes int64
	// queryCacheBytes is that of its query cache, and reservedBytes what both take from the operators' memory.
	queryCacheBytes, reservedBytes int64
	// operators is the memory budget that a worker and a gateway share, or nil if the process runs only one of them.
	operators *exec.Budget
	// fragments is how many fragments the worker runs at a time, or 0 for its default.
	fragments int
	// workers maps Flight addresses to the workers in this process, which its gateway calls without the network.
	workers map[string]*flightproto.Local
	// localMeta returns the metadata of that worker.
	localMeta  func() *metastore.MetaSnapshot
	localClock *hlc.Clock
	// embedded says that the process serves only its own user, whose clients hold leases.
	embedded bool
	// files is the store that SQL may read and write.
	files *store.Store
	// bucket holds cold rows, or is nil. bucketSecrets are the files in which its credentials may be.
	bucket        *coldstore.Bucket
	bucketSecrets []string
	coldRows      config.ColdRows
	// gateway is nil until the process's gateway has started.
	gateway atomic.Pointer[gateway.Server]
	// console is nil until the console has started.
	console atomic.Pointer[console.Console]
}

type part struct {
	name string
	stop func(context.Context) error
}

func newProcess(settings config.Process, version string, logger *slog.Logger) *process {
	settings.Memory.Apply()
	if !settings.PProf {
		runtime.MemProfileRate = 0 // Memory profiling takes a stack trace for each large allocation.
	}
	p := &process{
		settings: settings,
		logger:   logger,
		registry: ops.NewRegistry(version),
		failed:   make(chan error, 6), // one for each part that may fail
	}
	p.scrapes.Source = p.registry
	p.setReady(func() error { return errStarting })
	p.startScheduler()
	return p
}

// startScheduler starts the CPU scheduler. A failure ends the process, as that of a server does.
func (p *process) startScheduler() {
	stop, err := cpusched.Start(func(err error) { p.failed <- err })
	if err != nil {
		p.failed <- err
		return
	}
	p.onStop("scheduler", func(context.Context) error { return stop() })
}

func (p *process) setReady(check func() error) { p.ready.Store(&check) }

// onStop adds a part to be stopped before those added earlier.
func (p *process) onStop(name string, stop func(context.Context) error) {
	p.parts = append(p.parts, part{name, stop})
}

// wait returns when ctx ends or a part fails.
func (p *process) wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		p.logger.Info("stopping", "grace", p.settings.Grace)
		return nil
	case err := <-p.failed:
		return err
	}
}

// finish stops the process at the end of its run, whose error is *err. A requested shutdown is not an error, even
// during startup.
func (p *process) finish(ctx context.Context, err *error) {
	if ctx.Err() != nil && errors.Is(*err, context.Canceled) {
		*err = nil
	}
	*err = errors.Join(*err, p.stop())
}

// stop stops all parts in reverse order within the grace period.
func (p *process) stop() error {
	p.setReady(func() error { return errStopping })
	ctx, cancel := context.WithTimeout(context.Background(), p.settings.Grace)
	defer cancel()
	var errs []error
	for i := len(p.parts) - 1; i >= 0; i-- {
		part, began := p.parts[i], time.Now()
		ended, err := stopPart(ctx, part)
		if err != nil {
			errs = append(errs, fmt.Errorf("stopping %s: %w", part.name, err))
		}
		if !ended {
			break // the parts below may still be in use
		}
		p.logger.Debug("stopped", "part", part.name, "duration", time.Since(began))
	}
	p.parts = nil
	return errors.Join(errs...)
}

// withinHalf limits a part's shutdown to half of the remaining time, so that the parts that stop later get the other
// half.
func (p *process) withinHalf(stop func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if deadline, ok := ctx.Deadline(); ok {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
			defer cancel()
		}
		return stop(ctx)
	}
}

// stopOverrun is how long a part may take to react to the end of the grace period. A part that hangs, as on an
// unresponsive disk, is abandoned.
const stopOverrun = 2 * time.Second

// stopPart stops one part and reports whether it has ended.
func stopPart(ctx context.Context, p part) (ended bool, err error) {
	done := make(chan error, 1)
	go func() { done <- p.stop(ctx) }()
	select {
	case err := <-done:
		return true, err
	case <-ctx.Done():
	}
	timer := time.NewTimer(stopOverrun)
	defer timer.Stop()
	select {
	case err := <-done:
		return true, err
	case <-timer.C:
		return false, fmt.Errorf("it did not end in time: %w", ctx.Err())
	}
}

// serveHTTP starts health and metrics unless the settings have no address.
// web is the handler of the console, nil for none. It returns the address.
func (p *process) serveHTTP(web http.Handler) (string, error) {
	if p.settings.HTTP == "" {
		return "", nil
	}
	l, err := listen("http", p.settings.HTTP)
	if err != nil {
		return "", err
	}
	if cert := p.settings.HTTPCert; cert != "" {
		source, err := certfiles.Open(certfiles.Files{Cert: cert, Key: p.settings.HTTPKey}, p.logger)
		if err != nil {
			return "", errors.Join(err, l.Close())
		}
		l = tls.NewListener(l, source.Public("http/1.1"))
	}
	s := ops.Serve(l, ops.Endpoints{
		Metrics: &p.scrapes, Ready: func() error { return (*p.ready.Load())() }, Profiles: p.settings.PProf, Console: web,
	}, p.logger)
	p.onStop("HTTP", s.Close)
	return l.Addr().String(), nil
}

// serveFlight starts a gRPC server for the services that register adds. role
// names it in logs, and rpc measures its calls.
func (p *process) serveFlight(l net.Listener, role string, rpc *ops.RPC, register func(*grpc.Server), options ...grpc.ServerOption) {
	server := grpc.NewServer(slices.Concat(flightproto.ServerOptions(), rpc.ServerOptions(), options)...)
	register(server)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(l); err != nil {
			p.failed <- fmt.Errorf("serving Flight as %s on %s: %w", role, l.Addr(), err)
		}
	}()
	p.onStop("Flight "+role, func(ctx context.Context) error {
		stopGRPC(ctx, server)
		<-done
		return nil
	})
	p.logger.Info("serving Flight", "role", role, "address", l.Addr().String())
}

// stopGRPC lets calls finish for half of the time that ctx has left, then ends
// them, so that the parts below get the other half.
func stopGRPC(ctx context.Context, server *grpc.Server) {
	finished := make(chan struct{})
	go func() {
		server.GracefulStop()
		close(finished)
	}()
	timeout := time.Duration(0)
	if deadline, ok := ctx.Deadline(); ok {
		timeout = time.Until(deadline) / 2
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-finished:
	case <-timer.C:
		server.Stop()
		<-finished
	}
}

// listen opens a port. If the port is in use, the error says what to do.
func listen(setting, address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("port of %s is in use by another process; stop it or choose another with --%s", address, setting)
	}
	if err != nil {
		return nil, fmt.Errorf("listening on %s for %s: %w", address, setting, err)
	}
	return l, nil
}

// sizeCaches sets the sizes of a worker's caches.
func (p *process) sizeCaches(c *config.Cache, m *config.Memory) {
	p.cacheBytes, p.queryCacheBytes, p.reservedBytes = c.Bytes(m), c.QueryCacheBytes(m), c.Reserved(m)
}
