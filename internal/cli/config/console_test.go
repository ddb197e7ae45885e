package config

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestConsoleSettings(t *testing.T) {
	const tls = " --http-tls-cert c --http-tls-key k"
	for _, tc := range []struct {
		command, variable string
		on                bool
		err               string
	}{
		{command: "dev", on: true},
		{command: "dev --http [::1]:1 --auth users", on: true},
		{command: "dev --console=false"},
		{command: "dev", variable: "SKEIN_CONSOLE=false"},
		{command: "dev --http="},
		{command: "dev --http 0.0.0.0:1"},
		{command: "dev --http :1 --insecure"},
		{command: "dev --http :1 --insecure", variable: "SKEIN_CONSOLE=true", on: true},
		{command: "dev --http :1 --console", err: "needs TLS and passwords"},
		{command: "dev --http= --console", err: "http is empty"},
		{command: "gateway"},
		{command: "gateway --console --console-hosts a.example,gateway-1", on: true},
		{command: "gateway --console --http :1 --auth users" + tls, on: true},
		{command: "gateway --console --http :1 --auth users --tls-cert c --tls-key k", err: "give http_tls_cert"},
		{command: "gateway --console --http :1" + tls, err: "auth=users"},
		{command: "gateway --console-hosts a.example:443", err: "not a host name"},
		{command: "gateway", variable: "SKEIN_CONSOLE_HOSTS=*", err: "not a host name"},
	} {
		args, environ := strings.Fields(tc.command), strings.Fields(tc.variable)
		var got Console
		var err error
		if args[0] == "dev" {
			fs := pflag.NewFlagSet("dev", pflag.ContinueOnError)
			DevFlags(fs, InMemory)
			if err := fs.Parse(args[1:]); err != nil {
				t.Fatal(err)
			}
			var c Dev
			c, _, err = LoadDev(fs, environ)
			got = c.Console
		} else {
			var c Gateway
			c, _, err = LoadGateway(gatewayFlags(t, append(args[1:], "--workers", "127.0.0.1:1")...), environ)
			got = c.Console
		}
		if (err == nil) != (tc.err == "") || err != nil && !strings.Contains(err.Error(), tc.err) || err == nil && got.ConsoleOn != tc.on {
			t.Errorf("%+v: on is %t, error %v", tc, got.ConsoleOn, err)
		}
	}
}
