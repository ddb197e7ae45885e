package config

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// notEmbedded are the prefixes of the settings of `skein dev` that an embedded server ignores.
var notEmbedded = []string{
	"flight", "postgres", "http", "pprof", "console", "tls_", "auth", "token_life", "insecure", "demo", "data", "session_idle", "disconnect_grace",
}

// LoadEmbedded reads the settings of an embedded server from the environment, like LoadDev. Its paths
// are absolute, and it has no disk reserve by default.
func LoadEmbedded(data string, environ []string) (Dev, []string, error) {
	fs := pflag.NewFlagSet("embedded", pflag.ContinueOnError)
	DevFlags(fs, data)
	c, unknown, err := LoadDev(fs, slices.DeleteFunc(slices.Clone(environ), func(variable string) bool {
		name, ok := strings.CutPrefix(variable, envPrefix)
		return ok && slices.ContainsFunc(notEmbedded, func(prefix string) bool { return strings.HasPrefix(strings.ToLower(name), prefix) })
	}))
	if c.DiskReserve == 0 {
		c.DiskReserve = noReserve
	}
	for _, path := range []*string{&c.SpillDir, &c.AuditLog, &c.Bucket} {
		if *path != "" && !strings.Contains(*path, "://") {
			var failed error
			*path, failed = filepath.Abs(*path)
			err = errors.Join(err, failed)
		}
	}
	return c, unknown, err
}
