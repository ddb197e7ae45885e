package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestPostgresListenerFollowsFlightsRule(t *testing.T) {
	for settings, refusal := range map[string]string{
		"POSTGRES=127.0.0.1:5433":                        "",
		"POSTGRES=5433":                                  "not host:port",
		"POSTGRES=:5433":                                 "postgres is :5433, which is beyond this machine",
		"POSTGRES=:5433 AUTH=users":                      "beyond this machine",
		"POSTGRES=:5433 TLS_CERT=c TLS_KEY=k":            "beyond this machine",
		"POSTGRES=:5433 TLS_CERT=c TLS_KEY=k AUTH=users": "",
		"POSTGRES=:5433 INSECURE=true":                   "",
	} {
		fs := pflag.NewFlagSet("dev", pflag.ContinueOnError)
		DevFlags(fs, InMemory)
		_, _, err := LoadDev(fs, strings.Fields(envPrefix+strings.ReplaceAll(settings, " ", " "+envPrefix)))
		if (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
			t.Errorf("%s: %v", settings, err)
		}
	}
}
