package app

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"skein/consensus"
	"skein/flightproto"
	"skein/gateway"
	"skein/internal/cli/config"
	"skein/internal/cli/embedded"
	"skein/sqlstate"
)

// noAddress is the address of an embedded server's worker, which accepts no connections.
const noAddress = "127.0.0.1:0"

// cleanupTimeout bounds how long the last client waits while disk space is freed.
const cleanupTimeout = 2 * time.Second

// RunEmbedded serves a database to the clients that hold leases on it, until the last lease ends or ctx ends. If
// another embedded server already has the database, RunEmbedded only refers the starting client to that server.
func RunEmbedded(ctx context.Context, c config.Dev, version string, starter *embedded.Starter, newLogger func(io.Writer) *slog.Logger) (err error) {
	server, other, err := embedded.Claim(ctx, embedded.Config{Data: c.Data, Version: version, IsDatabase: isDatabase})
	if server == nil {
		if err == nil {
			starter.Refer(other)
		}
		return err
	}
	p := newProcess(c.Process, version, newLogger(server.Log()))
	p.embedded = true
	defer func() {
		if gone := server.Check(); gone != nil {
			err = gone // A clean shutdown would write into whatever is now at the path.
		} else {
			err = errors.Join(err, p.stop())
		}
		if err != nil {
			p.logger.Error("the server has ended", "error", err)
		}
		err = errors.Join(err, server.Close(err))
	}()
	idler := embedded.NewIdler()
	handle, err := p.startEmbedded(ctx, server, idler, &c, version)
	if err != nil {
		return err
	}
	if err := starter.Accept(server); err != nil {
		return err
	}
	serving, stop := context.WithCancelCause(context.Background())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop(nil)
	watching.Go(func() { idler.Run(serving) })
	watching.Go(func() {
		select {
		case <-serving.Done():
		case err := <-p.failed:
			stop(err)
		case <-ctx.Done():
			stop(sqlstate.New(sqlstate.ConnectionFailure, "the server of the database %s was stopped by a signal", server.Dir()).WithHint("Connect again."))
		}
	})
	return server.Serve(serving, p.logger, handle)
}

// isDatabase reports whether dir is the data directory of `skein dev`.
func isDatabase(dir string) (bool, error) {
	if _, err := os.Lstat(filepath.Join(dir, consensus.IdentityFile)); err == nil {
		return false, sqlstate.New(sqlstate.ObjectNotInState, "%s is the data directory of a worker", dir).
			WithHint("Connect to the worker's cluster by its address. For a database of skein dev, name the directory above.")
	}
	id, err := consensus.ReadIdentity(workerDirectory(dir))
	if _, missing := os.Lstat(filepath.Join(workerDirectory(dir), consensus.IdentityFile)); err != nil && missing != nil {
		return false, nil
	}
	if err == nil && id.Cluster != devCluster {
		return false, sqlstate.New(sqlstate.ObjectNotInState, "%s holds the data of %s", dir, id).WithHint("Connect to that cluster by its address.")
	}
	return err == nil, err
}

// startEmbedded starts a worker and a gateway without listeners, and returns the handler for leases.
func (p *process) startEmbedded(ctx context.Context, server *embedded.Server, idler *embedded.Idler, c *config.Dev, version string) (embedded.Handler, error) {
	p.shareMemory(c)
	if err := p.openFilesAndBucket(c.Files, c.ColdRows, workerDirectory(server.Dir()), append(server.Private(), c.AuditLog)...); err != nil {
		return nil, err
	}
	nodeConfig := p.devNode(server.Dir(), version, c, consensus.Peer{RaftAddress: noAddress, FlightAddress: noAddress})
	nodeConfig.Host.Isolated = true
	secret := rand.Text() // of this process alone
	node, _, err := p.newWorker(ctx, noAddress, secret, nil, nodeConfig)
	if errors.Is(err, consensus.ErrDirectoryInUse) {
		return nil, sqlstate.New(sqlstate.ObjectInUse, "the database %s is open in another program: %w", server.Dir(), errors.Unwrap(err)).
			WithHint("If that is skein dev, connect to its address, or stop it.")
	}
	if err != nil {
		return nil, err
	}
	if err := p.awaitStart(ctx, consensus.StartupOf(node), 0); err != nil {
		return nil, err
	}
	if c.Data != embedded.InMemory {
		p.onStop("tidying", func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, min(cleanupTimeout, c.Grace/4))
			defer cancel()
			if err := node.Tidy(ctx); err != nil {
				p.logger.Warn("freeing disk space failed", "error", err)
			}
			return nil
		})
	}
	g, rpc, err := p.newGateway(noAddress, []string{noAddress}, c.Statements, c.Clients, secret, nil, version)
	if err != nil {
		return nil, err
	}
	check := func() error {
		idler.Called()
		return server.Check()
	}
	clients := &leaseServers{gateway: g, check: check, running: map[*grpc.Server]bool{}, options: slices.Concat(
		flightproto.ServerOptions(), rpc.ServerOptions(),
		// A client that is suspended or in a debugger answers no ping. Its lease shows that it is alive.
		[]grpc.ServerOption{grpc.KeepaliveParams(keepalive.ServerParameters{Time: math.MaxInt64}), grpc.NumStreamWorkers(1), grpc.WaitForHandlers(true)},
	)}
	p.onStop("service to clients", clients.stop)
	p.drainImmediately(g)
	return clients.serve, poll(ctx, g.Ready)
}

// leaseServers runs a gRPC server for each lease, so that one client's calls can be ended.
type leaseServers struct {
	gateway *gateway.Server
	check   func() error
	options []grpc.ServerOption

	mu      sync.Mutex
	running map[*grpc.Server]bool
}

func (s *leaseServers) serve(l net.Listener) (stop func()) {
	options, end := s.gateway.Lease(s.check)
	server := grpc.NewServer(slices.Concat(s.options, options)...)
	s.gateway.Register(server)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running[server] = true
	go func() { _ = server.Serve(l) }() // until Stop
	return func() {
		server.Stop()
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.running[server] { // Otherwise the gateway is closing, which ends all sessions.
			delete(s.running, server)
			end()
		}
	}
}

// stop ends the calls of the clients that remain.
func (s *leaseServers) stop(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for server := range s.running {
		server.Stop()
	}
	clear(s.running)
	return nil
}
