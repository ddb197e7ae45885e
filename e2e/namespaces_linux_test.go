package e2e

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/containers"
	"skein/e2e/internal/harness"
)

// namespaceRunner runs the services of the compose file without Docker.
type namespaceRunner struct {
	t        *testing.T
	file     composeFile
	shell    map[string]string // for the variables that have no value in the file
	machine  *containers.Machine
	volumes  string
	networks map[string]containers.Network
	running  map[string]*containers.Container
}

func newNamespaceRunner(t *testing.T) *namespaceRunner {
	n := &namespaceRunner{t: t, volumes: t.TempDir(), machine: containers.NewMachine(t),
		networks: map[string]containers.Network{}, running: map[string]*containers.Container{}}
	readYAML(t, "../docker-compose.yml", &n.file)
	n.machine.AddImage("skein", *composeImage)
	return n
}

func (n *namespaceRunner) address(service string) string { return n.networks[service].IP + ":8815" }

// start runs a command in a service's network, with its environment and its volumes.
func (n *namespaceRunner) start(name string, command []string) *containers.Container {
	service := n.file.Services[name]
	spec := containers.Spec{Image: "skein", Hostname: name, Network: n.networks[name], Command: command}
	if containers.HasUsers() {
		spec.User, spec.Group = containers.ImageUser, containers.ImageUser
	}
	for key, value := range service.Environment {
		// Compose leaves out a variable that neither the file nor the shell sets.
		if value = cmp.Or(value, n.shell[key]); value != "" {
			spec.Env = append(spec.Env, key+"="+value)
		}
	}
	for _, volume := range service.Volumes {
		source, target, _ := strings.Cut(volume, ":")
		source = filepath.Join(n.volumes, source)
		harness.NoError(n.t, os.MkdirAll(source, 0o755))
		harness.NoError(n.t, os.Chown(source, spec.User, spec.Group)) // Docker takes the owner from the image's folder.
		spec.Mounts = append(spec.Mounts, containers.Mount{Source: source, Target: target})
	}
	c, err := n.machine.Start(spec)
	harness.NoError(n.t, err)
	return c
}

func (n *namespaceRunner) up() {
	names := map[string]string{}
	for _, name := range composeServices {
		network, err := n.machine.NewNetwork()
		harness.NoError(n.t, err)
		n.networks[name], names[name] = network, network.IP
	}
	harness.NoError(n.t, n.machine.SetNames(names))
	for _, name := range composeServices {
		n.running[name] = n.start(name, append([]string{"/skein"}, n.file.Services[name].Command...))
	}
	for _, name := range composeServices {
		harness.Eventually(n.t, "the health of "+name, func(context.Context) error {
			check := n.start(name, n.file.Services[name].Healthcheck.Test[1:])
			if <-check.Exited; check.ExitCode() != 0 {
				return fmt.Errorf("exit code %d: %s", check.ExitCode(), check.Output.String())
			}
			return nil
		})
	}
}

func (n *namespaceRunner) kill(service string) {
	n.running[service].Kill()
	delete(n.running, service)
}

func (n *namespaceRunner) down() {
	for _, name := range slices.Backward(composeServices) {
		if c := n.running[name]; c != nil {
			harness.NoError(n.t, c.Stop(harness.Timeout))
		}
		harness.NoError(n.t, n.networks[name].Remove())
	}
}
