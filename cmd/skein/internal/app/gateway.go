package app

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strconv"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"skein/catalog"
	"skein/cmd/skein/internal/ops"
	"skein/gateway"
	"skein/internal/base/certfiles"
	"skein/internal/base/rawconn"
	"skein/internal/cli/config"
)

// Endpoints are the addresses that a process serves.
type Endpoints struct {
	Flight   string
	Postgres string // "" for none
	HTTP     string // "" for none
	Data     string // data directory, "" for none
	Node     string // which worker it is, "" for none
}

// RunGateway serves Flight SQL until ctx ends or it fails. started is called once with the addresses, while the workers
// may still be unreachable.
func RunGateway(ctx context.Context, c config.Gateway, version string, logger *slog.Logger, started func(Endpoints)) (err error) {
	p := newProcess(c.Process, version, logger)
	defer p.finish(ctx, &err)
	if err := p.openFiles(c.Files, c.Clients.Key, c.NodeTLS.Key, c.AuditLog); err != nil {
		return err
	}
	http, err := p.serveHTTP(p.consoleHandler(c.Console))
	if err != nil {
		return err
	}
	certificates, err := openNodeTLS(c.NodeTLS, 0, logger)
	if err != nil {
		return err
	}
	l, err := listenForClients(c.Flight, c.Postgres)
	if err != nil {
		return err
	}
	g, err := p.startGateway(l, c.Workers, c.Statements, c.Clients, c.ClusterSecret, certificates, version)
	if err != nil {
		return err
	}
	if err := p.startConsole(c.Console, c.Clients, g); err != nil {
		return err
	}
	p.watch(g)
	p.setReady(g.Ready)
	p.onStop("service to clients", p.withinHalf(func(ctx context.Context) error {
		g.Drain(ctx)
		return nil
	}))
	started(l.endpoints(http, ""))
	return p.wait(ctx)
}

// listeners are the ports that a gateway's clients connect to.
type listeners struct {
	flight   net.Listener
	postgres net.Listener // nil for none
}

func listenForClients(flight, postgres string) (l listeners, err error) {
	l.flight, err = listen("flight", flight)
	if err != nil || postgres == "" {
		return l, err
	}
	l.postgres, err = listen("postgres", postgres)
	if err != nil {
		return l, errors.Join(err, l.flight.Close())
	}
	l.postgres = rawconn.Listener(l.postgres, 0)
	return l, nil
}

func (l listeners) Close() error {
	if l.postgres == nil {
		return l.flight.Close()
	}
	return errors.Join(l.flight.Close(), l.postgres.Close())
}

func (l listeners) endpoints(http, data string) Endpoints {
	e := Endpoints{Flight: l.flight.Addr().String(), HTTP: http, Data: data}
	if l.postgres != nil {
		e.Postgres = l.postgres.Addr().String()
	}
	return e
}

// startGateway starts a gateway over the workers and serves it on l.
func (p *process) startGateway(l listeners, workers []string, statements config.Statements, clients config.Clients, secret string, certificates *nodeTLS, version string) (*gateway.Server, error) {
	transport, secure, err := p.clientTLS(clients)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	g, rpc, err := p.newGateway(gatewayAddress(l.flight), workers, statements, clients, secret, certificates, version)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	if clients.Insecure && (!clients.TLS() || clients.Auth == config.AuthNone) {
		p.logger.Warn("clients are let in without TLS or without asking who they are", "tls", clients.TLS(), "auth", clients.Auth, "address", l.flight.Addr().String())
	}
	p.serveFlight(l.flight, "gateway", rpc, g.Register, slices.Concat(g.ConnectionOptions(transport), g.AuthOptions())...)
	if l.postgres != nil {
		p.servePostgres(l.postgres, secure, g)
	}
	return g, nil
}

func (p *process) servePostgres(l net.Listener, secure *tls.Config, g *gateway.Server) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := g.ServePostgres(l, secure); err != nil {
			p.failed <- fmt.Errorf("serving PostgreSQL's protocol on %s: %w", l.Addr(), err)
		}
	}()
	p.onStop("PostgreSQL's protocol", p.withinHalf(func(ctx context.Context) error {
		g.StopPostgres(ctx)
		<-done
		return nil
	}))
	p.logger.Info("serving PostgreSQL's protocol", "address", l.Addr().String())
}

// newGateway starts a gateway over the workers. It also returns the collector of its RPC metrics.
func (p *process) newGateway(address string, workers []string, statements config.Statements, clients config.Clients, secret string, certificates *nodeTLS, version string) (*gateway.Server, *ops.RPC, error) {
	if err := p.makeSpillDir(); err != nil {
		return nil, nil, err
	}
	catalogs, err := statements.Catalogs()
	if err != nil {
		return nil, nil, err
	}
	p.onStop("catalogs", func(context.Context) error {
		catalogs.Close()
		return nil
	})
	audit, err := p.openAuditLog(statements.AuditLog, clients.Auth == config.AuthUsers)
	if err != nil {
		return nil, nil, err
	}
	memory, queryMemory := p.settings.GatewayOperators(p.reservedBytes)
	g, err := gateway.New(gateway.Config{
		DialOptions: certificates.dialOptions(func(address string) catalog.NodeID {
			if g := p.gateway.Load(); g != nil {
				return g.NodeAt(address)
			}
			return 0
		}),
		Address:      address,
		Local:        p.workers,
		LocalMeta:    p.localMeta,
		LocalClock:   p.localClock,
		Alone:        p.workers != nil,
		Embedded:     p.embedded,
		Files:        p.files,
		Catalogs:     catalogs,
		AuditLogger:  audit,
		Authenticate: clients.Auth == config.AuthUsers, TokenLife: clients.TokenLife, SignOn: signOn(clients.OIDC),
		Workers: workers, Logger: p.logger.With("role", "gateway"), Registerer: p.registry, Version: version,
		Memory: memory, QueryMemory: queryMemory, ProcessMemory: p.operators,
		SpillDir: p.settings.SpillDir, SpillLimit: uint64(p.settings.SpillLimit),
		SlowStatement: statements.SlowStatement, StatementTimeout: statements.StatementTimeout, ClusterSecret: secret,
		FragmentLease: statements.FragmentLease, DirectLife: statements.DirectTicketLife, ClosedWorkers: certificates != nil,
		DisconnectGrace: statements.DisconnectGrace,
		SessionIdle:     statements.SessionIdle, MaxSessions: statements.MaxSessions, BroadcastThreshold: uint64(statements.BroadcastThreshold),
		Admission: gateway.Admission{
			MaxFragments: statements.MaxFragments, MaxBytes: uint64(statements.MaxBytes),
			MaxQueryFragments: statements.MaxQueryFragments, MaxQueryBytes: uint64(statements.MaxQueryBytes),
			Queue: statements.AdmissionQueue, Wait: statements.AdmissionWait,
		},
	})
	if err != nil {
		return nil, nil, err
	}
	p.gateway.Store(g)
	if p.localClock == nil {
		p.followTime(g.Time)
	}
	p.onStop("gateway", g.Close)
	rpc, err := ops.NewRPC(p.registry, "gateway", p.logger.With("role", "gateway"))
	return g, rpc, err
}

// gatewayAddress is the listener's address. The host's name replaces an IP address that many machines have.
func gatewayAddress(l net.Listener) string {
	address, ok := l.Addr().(*net.TCPAddr)
	if host, err := os.Hostname(); ok && err == nil && (address.IP.IsUnspecified() || address.IP.IsLoopback()) {
		return net.JoinHostPort(host, strconv.Itoa(address.Port))
	}
	return l.Addr().String()
}

// clientTLS configures the listeners of Flight and of PostgreSQL's protocol. The second result is nil for plaintext.
func (p *process) clientTLS(c config.Clients) (credentials.TransportCredentials, *tls.Config, error) {
	if !c.TLS() {
		return insecure.NewCredentials(), nil, nil
	}
	source, err := certfiles.Open(certfiles.Files{Cert: c.Cert, Key: c.Key}, p.logger)
	if err != nil {
		return nil, nil, err
	}
	return credentials.NewTLS(source.Public("h2")), source.Public(gateway.PostgresALPN), nil
}
