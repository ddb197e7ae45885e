package app

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/exec"
	"skein/gateway"
	"skein/internal/base/abspath"
	"skein/internal/cli/config"
	"skein/storage"
	"skein/worker"
)

// RunDev serves a gateway and one worker until ctx ends or one of them fails. ready is called once, when the gateway
// accepts statements. An error from ready ends the process.
func RunDev(ctx context.Context, c config.Dev, version string, logger *slog.Logger, ready func(context.Context, Endpoints) error) (err error) {
	p := newProcess(c.Process, version, logger)
	defer p.finish(ctx, &err)
	p.shareMemory(&c)
	data, err := p.devDirectory(c.Data)
	if err != nil {
		return err
	}
	if err := p.openFilesAndBucket(c.Files, c.ColdRows, workerDirectory(data), data, c.Key, c.AuditLog); err != nil {
		return err
	}
	// The gateway's ports are opened first, because they are the most likely to be in use.
	l, err := listenForClients(c.Flight, c.Postgres)
	if err != nil {
		return err
	}
	http, err := p.serveHTTP(p.consoleHandler(c.Console))
	if err != nil {
		return errors.Join(err, l.Close())
	}
	if err := p.startDev(ctx, l, data, version, &c); err != nil {
		return err
	}
	if err := ready(ctx, l.endpoints(http, data)); err != nil {
		return err
	}
	return p.wait(ctx)
}

// startDev starts the worker, then the gateway on l, and waits for both.
func (p *process) startDev(ctx context.Context, l listeners, data, version string, c *config.Dev) error {
	secret := rand.Text() // of this process alone
	slow := time.AfterFunc(progressInterval, func() { p.logger.Warn("still starting: checking the store and reading the catalog") })
	node, address, err := p.startDevWorker(ctx, data, secret, version, c)
	slow.Stop()
	// Another process can take the Raft port between its choice and its use.
	for attempt := 1; errors.Is(err, syscall.EADDRINUSE) && attempt < portAttempts; attempt++ {
		node, address, err = p.startDevWorker(ctx, data, secret, version, c)
	}
	if err != nil {
		return errors.Join(err, l.Close())
	}
	if err := p.awaitStart(ctx, consensus.StartupOf(node), startStallTimeout); err != nil {
		return errors.Join(fmt.Errorf("waiting for the worker: %w", err), l.Close())
	}
	g, err := p.startGateway(l, []string{address}, c.Statements, c.Clients, secret, nil, version)
	if err != nil {
		return err
	}
	p.drainImmediately(g)
	if err := p.startConsole(c.Console, c.Clients, g); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startStallTimeout)
	defer cancel()
	if err := poll(ctx, g.Ready); err != nil {
		return fmt.Errorf("waiting for the gateway: %w", err)
	}
	host := node.Host()
	p.setReady(func() error {
		if !node.Ready() {
			return errors.New("the worker is not ready")
		}
		return errors.Join(host.Stopped(), g.Ready())
	})
	return nil
}

// shareMemory sets the limits of a worker and a gateway in one process.
func (p *process) shareMemory(c *config.Dev) {
	p.sizeCaches(&c.Cache, &c.Memory)
	p.operators = exec.NewBudget("process", c.DevOperators(p.reservedBytes), nil)
	p.fragments = math.MaxInt // the only gateway already queues the statements
}

// drainImmediately makes the process's shutdown end the gateway's change streams.
func (p *process) drainImmediately(g *gateway.Server) {
	p.onStop("streams of changes", func(ctx context.Context) error {
		now, cancel := context.WithCancel(ctx)
		cancel() // A single-process database does not wait for open transactions.
		g.Drain(now)
		return nil
	})
}

// portAttempts bounds the attempts to start a worker whose port is in use.
const portAttempts = 5

// startDevWorker starts the worker on free loopback ports, and returns its Flight address.
func (p *process) startDevWorker(ctx context.Context, data, secret, version string, c *config.Dev) (*consensus.Node, string, error) {
	l, err := listen("flight", "127.0.0.1:0")
	if err != nil {
		return nil, "", err
	}
	raft, err := freeAddress()
	if err != nil {
		return nil, "", errors.Join(err, l.Close())
	}
	node, err := p.startWorker(ctx, l, secret, nil, p.devNode(data, version, c, consensus.Peer{RaftAddress: raft, FlightAddress: l.Addr().String()}))
	return node, l.Addr().String(), err
}

// devCluster is the cluster name of a single-process database.
const devCluster = "dev"

func workerDirectory(data string) string { return filepath.Join(data, "worker") }

func (p *process) devNode(data, version string, c *config.Dev, self consensus.Peer) consensus.NodeConfig {
	const id = catalog.NodeID(1)
	return consensus.NodeConfig{
		Cluster: devCluster, NodeID: id, DataDir: workerDirectory(data), InitIfEmpty: true, Version: version, DiskReserve: c.ReserveBytes(),
		Standalone: true, LocalGateways: true,
		Store:   storage.Options{CacheBytes: p.cacheBytes, DefaultOf: worker.ColumnDefault, ComputedKeys: worker.ComputedKeys, HistoryMinFree: c.HistoryMinFree},
		Members: map[catalog.NodeID]consensus.Peer{id: self}, InitPrivileges: c.InitPrivileges,
	}
}

// devDirectory creates the data directory. An in-memory database gets a temporary one, which is removed at shutdown.
func (p *process) devDirectory(data string) (string, error) {
	if data != config.InMemory {
		if err := os.MkdirAll(data, 0o700); err != nil {
			return "", fmt.Errorf("creating the data directory: %w", err)
		}
		return abspath.Of(data)
	}
	dir, err := os.MkdirTemp("", "skein-dev-")
	if err != nil {
		return "", fmt.Errorf("creating a temporary data directory: %w", err)
	}
	p.onStop("temporary data directory", func(context.Context) error { return os.RemoveAll(dir) })
	return dir, nil
}

// freeAddress returns a loopback address that was free a moment ago. dragonboat opens its port itself, and cannot take
// an open listener. Tests replace this function.
var freeAddress = func() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("finding a free port: %w", err)
	}
	return l.Addr().String(), l.Close()
}

// poll calls check until it returns nil or ctx ends.
func poll(ctx context.Context, check func() error) error {
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w (%w)", err, context.Cause(ctx))
		case <-ticker.C:
		}
	}
}
