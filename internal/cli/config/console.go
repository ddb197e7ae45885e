package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Console holds the settings of the web console.
type Console struct {
	ConsoleOn    bool     `koanf:"console"`
	ConsoleHosts []string `koanf:"console_hosts"` // names in addition to localhost and IP addresses
}

func consoleFlags(fs *pflag.FlagSet, byDefault string) {
	fs.Bool("console", false, "serve the web console on the HTTP address; "+byDefault)
	fs.StringSlice("console-hosts", nil, "host names by which browsers reach the console, in addition to localhost and IP addresses")
}

// consoleChosen reports whether a flag or a variable turns the console on or off.
func consoleChosen(fs *pflag.FlagSet, environ []string) bool {
	return fs.Changed("console") || slices.ContainsFunc(environ, func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return strings.HasPrefix(name, envPrefix) && strings.EqualFold(name, envPrefix+"CONSOLE")
	})
}

var hostName = regexp.MustCompile(`^[\w-]+(\.[\w-]+)*$`)

// validate applies the rule for Flight clients to the console's address.
func (c *Console) validate(p *Process, clients *Clients) error {
	for _, host := range c.ConsoleHosts {
		if !hostName.MatchString(host) {
			return fmt.Errorf("console_hosts: %q is not a host name; give a name such as skein.example.com, without scheme, port or wildcard", host)
		}
	}
	switch {
	case !c.ConsoleOn:
		return nil
	case p.HTTP == "":
		return errors.New("console needs the HTTP address, and http is empty; give one such as " + DefaultHTTP)
	case clients.Insecure || loopback(p.HTTP) || p.HTTPCert != "" && clients.Auth == AuthUsers:
		return nil
	}
	return fmt.Errorf("http is %s, which is beyond this machine, and the console there needs TLS and passwords; "+
		"give http_tls_cert, http_tls_key and auth=%s, or insecure where the network is to be trusted", p.HTTP, AuthUsers)
}
