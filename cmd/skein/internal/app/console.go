package app

import (
	"context"
	"net"
	"net/http"
	"slices"

	"skein/cmd/skein/internal/console"
	"skein/cmd/skein/internal/ops"
	"skein/cmd/skein/internal/signin"
	"skein/gateway"
	"skein/internal/cli/config"
)

// consoleHandler returns the handler of the console's paths, or nil if the console is off.
// The HTTP server starts before the gateway, so the handler answers 503 until startConsole.
func (p *process) consoleHandler(c config.Console) http.Handler {
	if !c.ConsoleOn {
		return nil
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if started := p.console.Load(); started != nil {
			started.ServeHTTP(w, r)
			return
		}
		http.Error(w, "Skein is starting; retry in a moment", http.StatusServiceUnavailable)
	})
}

// startConsole starts the console, if it is on, as an in-memory client of the gateway.
func (p *process) startConsole(c config.Console, clients config.Clients, g *gateway.Server) error {
	if !c.ConsoleOn {
		return nil
	}
	hosts := c.ConsoleHosts
	if own, _, _ := net.SplitHostPort(p.settings.HTTP); own != "" {
		hosts = append(slices.Clone(hosts), own)
	}
	rpc, err := ops.NewRPC(p.registry, "console", p.logger.With("role", "console"))
	if err != nil {
		return err
	}
	var provider *signin.Provider
	if info := clients.OIDC.Info(); info.Issuer != "" {
		if provider, err = signin.NewProvider(info, clients.OIDC.CA); err != nil {
			return err
		}
	}
	web, err := console.New(hosts, provider)
	if err != nil {
		return err
	}
	p.serveFlight(web.Listener(), "console", rpc, g.Register, append(web.ServerOptions(), g.AuthOptions()...)...)
	p.onStop("console", func(context.Context) error { return web.Close() })
	if clients.Insecure && (p.settings.HTTPCert == "" || clients.Auth == config.AuthNone) {
		p.logger.Warn("the console is served without TLS or without a login", "tls", p.settings.HTTPCert != "", "auth", clients.Auth, "address", p.settings.HTTP)
	}
	p.console.Store(web)
	return nil
}
