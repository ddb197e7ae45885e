package ops

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"regexp"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"skein/internal/base/compat"
)

// NewProcessRegistry returns a registry with the metrics of the Go runtime and the operating system.
func NewProcessRegistry() *prometheus.Registry {
	r := prometheus.NewRegistry()
	// The default series count garbage as heap, which hides a slow leak.
	liveHeap := collectors.GoRuntimeMetricsRule{Matcher: regexp.MustCompile(`^/gc/heap/live:bytes$`)}
	r.MustRegister(collectors.NewGoCollector(collectors.WithGoCollectorRuntimeMetrics(liveHeap)))
	r.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

// NewRegistry returns a node's registry, which also describes the build.
func NewRegistry(version string) *prometheus.Registry {
	r := NewProcessRegistry()
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name:        "skein_build_info",
		Help:        "1, with the version of the running binary.",
		ConstLabels: prometheus.Labels{"version": version},
	})
	build.Set(1)
	compatibility := prometheus.NewGauge(prometheus.GaugeOpts{Name: "skein_compatibility_version", Help: "The compatibility version of the running binary."})
	compatibility.Set(float64(compat.Version))
	r.MustRegister(build, compatibility)
	return r
}

// Server answers /healthz, /readyz and /metrics.
type Server struct {
	http   *http.Server
	done   chan struct{}
	logger *slog.Logger
}

// Endpoints are what a Server answers with.
type Endpoints struct {
	Metrics prometheus.Gatherer
	// Ready is called for each /readyz and must be fast. A nil result means ready. Without it there is no /readyz.
	Ready func() error
	// Profiles adds the runtime's profiles below /debug/pprof/. It is off by default, because a profile costs time and
	// reveals what the process does.
	Profiles bool
	// Console answers the root and the paths below /console/; nil for none.
	Console http.Handler
}

// Serve starts answering on listener.
func Serve(listener net.Listener, e Endpoints, logger *slog.Logger) *Server {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, "ok")
	})
	if e.Ready != nil {
		mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
			if err := e.Ready(); err != nil {
				answer(w, http.StatusServiceUnavailable, "not ready: "+err.Error())
				return
			}
			answer(w, http.StatusOK, "ready")
		})
	}
	mux.Handle("GET /metrics", promhttp.HandlerFor(e.Metrics, promhttp.HandlerOpts{
		ErrorLog: slog.NewLogLogger(logger.Handler(), slog.LevelWarn),
	}))
	if e.Console != nil {
		mux.Handle("/{$}", e.Console)
		mux.Handle("/console/", e.Console)
	}
	writeTimeout := 30 * time.Second
	if e.Profiles {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
		writeTimeout = 5 * time.Minute // profiles are taken over the time asked for
	}
	s := &Server{
		http: &http.Server{
			Handler:           mux,
			ReadHeaderTimeout: 5 * time.Second,
			WriteTimeout:      writeTimeout,
			ErrorLog:          slog.NewLogLogger(logger.Handler(), slog.LevelWarn),
		},
		done:   make(chan struct{}),
		logger: logger,
	}
	go func() {
		defer close(s.done)
		if err := s.http.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			logger.Error("HTTP server ended", "error", err)
		}
	}()
	return s
}

// ServeMetrics answers /metrics and /healthz at the address of a command's --metrics, until stop is called.
func ServeMetrics(address string, metrics prometheus.Gatherer) (_ net.Addr, stop func(), _ error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, nil, fmt.Errorf("--metrics: %w", err)
	}
	s := Serve(listener, Endpoints{Metrics: metrics}, slog.Default())
	return listener.Addr(), func() {
		_ = s.http.Close() // The command is ending.
		<-s.done
	}, nil
}

func answer(w http.ResponseWriter, code int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(code)
	// A client that has gone away needs no answer.
	_, _ = fmt.Fprintln(w, text)
}

// Close stops the server, waiting for running answers until ctx ends.
func (s *Server) Close(ctx context.Context) error {
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, s.http.Close())
	}
	<-s.done
	return err
}
