package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// inNamespaces is set in the environment of a test that has a network and mounts of its own.
const inNamespaces = "E2E_IN_NAMESPACES"

// rerunInNamespaces runs the test again where it may make networks, which end with it.
func rerunInNamespaces(t *testing.T) {
	args := []string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"}
	if os.Geteuid() != 0 {
		args = append(args, "--user", "--map-root-user")
	}
	cmd := exec.Command("unshare", slices.Concat(args, []string{os.Args[0], "-test.run=^" + t.Name() + "$", "-compose.image", *composeImage})...)
	cmd.Env = append(os.Environ(), inNamespaces+"=1", "PATH="+os.Getenv("PATH")+":/usr/sbin:/sbin")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s\nThis needs unshare, ip, and the right to make namespaces.", err, out)
	}
}

// namespaceRunner gives each service what a container has: a fresh copy of the image's files as its
// root, its volumes, its environment, a host name, and a new address on a bridge.
type namespaceRunner struct {
	t          *testing.T
	file       composeFile
	volumes    string
	generation int
	running    map[string]*harness.Process
}

func newNamespaceRunner(t *testing.T) *namespaceRunner {
	n := &namespaceRunner{t: t, volumes: t.TempDir(), running: map[string]*harness.Process{}}
	readYAML(t, "../docker-compose.yml", &n.file)
	n.run("mount", "-t", "tmpfs", "run", "/run") // ip keeps its namespaces there
	n.run("ip", "link", "set", "lo", "up")
	// A bridge without an address takes that of a port. Its connections would stall
	// when the kernel removes that port, which can be seconds after down.
	n.run("ip", "link", "add", "bridge0", "address", "02:00:00:00:00:01", "type", "bridge")
	n.run("ip", "address", "add", "10.231.0.1/16", "dev", "bridge0")
	n.run("ip", "link", "set", "bridge0", "up")
	return n
}

func (n *namespaceRunner) run(args ...string) {
	n.t.Helper()
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		n.t.Fatalf("%q: %v\n%s", args, err, out)
	}
}

func (n *namespaceRunner) ip(service string) string {
	return fmt.Sprintf("10.231.%d.%d", n.generation, 1+slices.Index(composeServices, service))
}

func (n *namespaceRunner) network(service string) string {
	return fmt.Sprint(service, ".", n.generation)
}

func (n *namespaceRunner) address(service string) string { return n.ip(service) + ":8815" }

// enterContainer takes the root, the host name, a volume and its place, and then the command.
const enterContainer = `set -e; root=$1; hostname "$2"
mkdir -p "$root/proc" "$root/dev"; mount --rbind /proc "$root/proc"; mount --rbind /dev "$root/dev"
[ -z "$3" ] || mount --bind "$3" "$root$4"
shift 4; exec "$@"`

func (n *namespaceRunner) up() {
	n.generation++
	hosts := "127.0.0.1 localhost\n"
	for _, name := range composeServices {
		hosts += n.ip(name) + " " + name + "\n"
	}
	chroot, err := exec.LookPath("chroot")
	harness.NoError(n.t, err)
	for _, name := range composeServices {
		service, root, network := n.file.Services[name], n.t.TempDir(), n.network(name)
		harness.NoError(n.t, os.CopyFS(root, os.DirFS(*composeImage)))
		harness.NoError(n.t, os.WriteFile(filepath.Join(root, "etc/hosts"), []byte(hosts), 0o644))
		n.run("ip", "netns", "add", network)
		n.run("ip", "link", "add", network, "master", "bridge0", "up", "type", "veth", "peer", "name", "eth0", "netns", network)
		n.run("ip", "-n", network, "address", "add", n.ip(name)+"/16", "dev", "eth0")
		n.run("ip", "-n", network, "link", "set", "eth0", "up")
		n.run("ip", "-n", network, "link", "set", "lo", "up")
		volume, place := "", ""
		if len(service.Volumes) > 0 {
			volume, place, _ = strings.Cut(service.Volumes[0], ":")
			volume = filepath.Join(n.volumes, volume)
			harness.NoError(n.t, os.MkdirAll(volume, 0o755))
		}
		args := []string{"netns", "exec", network, "unshare", "--mount", "--uts", "sh", "-c", enterContainer, "sh", root, name, volume, place, "env", "-i"}
		for key, value := range service.Environment {
			args = append(args, key+"="+value)
		}
		n.running[name] = harness.StartProgram(n.t, "ip", slices.Concat(args, []string{chroot, root, "/skein"}, service.Command)...)
	}
	for _, name := range composeServices {
		check := slices.Concat([]string{"netns", "exec", n.network(name), harness.Binary}, n.file.Services[name].Healthcheck.Test[2:])
		harness.Eventually(n.t, "the health of "+name, func(ctx context.Context) error {
			if out, err := exec.CommandContext(ctx, "ip", check...).CombinedOutput(); err != nil {
				return fmt.Errorf("%w: %s", err, out)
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
		if p := n.running[name]; p != nil {
			p.Stop()
		}
		n.run("ip", "netns", "delete", n.network(name))
	}
}
