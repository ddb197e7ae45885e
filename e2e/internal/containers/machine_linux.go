package containers

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skein/e2e/internal/harness"
)

const (
	// inNamespaces is set in the environment of a test that has a network and mounts of its own.
	inNamespaces = "E2E_IN_NAMESPACES"
	// onlyRoot is set there if the namespaces have no other user than root.
	onlyRoot = "E2E_ONLY_ROOT"

	bridgeAddress = "10.231.0.1"
)

// ImageUser is the user and the group of the Dockerfile's images.
const ImageUser = 65532

// Isolated reports whether Rerun has started this process.
func Isolated() bool { return os.Getenv(inNamespaces) != "" }

// HasUsers reports whether a container can have another user than root. That needs a test that root has started.
func HasUsers() bool { return os.Geteuid() == 0 && os.Getenv(onlyRoot) == "" }

// Rerun runs the test again, with flags, where it may make networks. Those and all its processes end with it.
func Rerun(t *testing.T, flags ...string) {
	t.Helper()
	args := []string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"}
	env := []string{inNamespaces + "=1", "E2E_BINARY=" + harness.Binary, "PATH=" + os.Getenv("PATH") + ":/usr/sbin:/sbin", "TMPDIR=" + t.TempDir()}
	if os.Geteuid() != 0 {
		args, env = append(args, "--user", "--map-root-user"), append(env, onlyRoot+"=1")
	}
	args = append(args, os.Args[0], "-test.run=^"+t.Name()+"$", fmt.Sprint("-test.v=", testing.Verbose()))
	if deadline, ok := t.Deadline(); ok {
		args = append(args, fmt.Sprint("-test.timeout=", time.Until(deadline)-5*time.Second))
	}
	cmd := exec.Command("unshare", append(args, flags...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = env, t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\nThis test needs unshare, ip, setpriv, chroot, and the right to make namespaces.", err)
	}
}

// Machine has the images, the bridge and the host names that containers share. It is safe for concurrent use.
type Machine struct {
	t    *testing.T
	dir  string
	last atomic.Int64 // numbers the networks and the containers

	mu    sync.Mutex
	names map[string]string
}

// NewMachine prepares the namespaces of a test that Rerun has started.
func NewMachine(t *testing.T) *Machine {
	t.Helper()
	if !Isolated() {
		t.Fatal("a machine changes the network and the mounts, so it needs the namespaces of Rerun")
	}
	m := &Machine{t: t, dir: t.TempDir()}
	harness.NoError(t, m.SetNames(map[string]string{}))
	harness.NoError(t, run(
		[]string{"mount", "-t", "tmpfs", "run", "/run"}, // ip keeps its namespaces there
		[]string{"mount", "--bind", m.hostsFile(), "/etc/hosts"},
		[]string{"ip", "link", "set", "lo", "up"},
		// A bridge without an address takes that of a port. Its connections would stall
		// when the kernel removes that port, which can be seconds after Remove.
		[]string{"ip", "link", "add", "bridge0", "address", "02:00:00:00:00:01", "type", "bridge"},
		[]string{"ip", "address", "add", bridgeAddress + "/16", "dev", "bridge0"},
		[]string{"ip", "link", "set", "bridge0", "up"},
	))
	return m
}

// run runs commands until one fails.
func run(commands ...[]string) error {
	for _, args := range commands {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%q: %w\n%s", args, err, out)
		}
	}
	return nil
}

func (m *Machine) hostsFile() string { return filepath.Join(m.dir, "hosts") }

func (m *Machine) image(name string) string { return filepath.Join(m.dir, "images", name) }

// AddImage copies the files of an image. They belong to ImageUser, as in the Dockerfile's target "local".
func (m *Machine) AddImage(name, dir string) {
	m.t.Helper()
	harness.NoError(m.t, os.CopyFS(m.image(name), os.DirFS(dir)))
	if HasUsers() {
		harness.NoError(m.t, run([]string{"chown", "-R", fmt.Sprintf("%d:%[1]d", ImageUser), m.image(name)}))
	}
}

// SetNames replaces the host names, with their addresses, that the containers and the test can resolve.
// A Go program sees a change within 5 seconds.
func (m *Machine) SetNames(names map[string]string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.names != nil && maps.Equal(names, m.names) {
		return nil
	}
	m.names = maps.Clone(names)
	text := "127.0.0.1 localhost\n"
	for _, name := range slices.Sorted(maps.Keys(names)) {
		text += names[name] + " " + name + "\n"
	}
	// The file is mounted, so it cannot be replaced. One write of a fixed size never leaves it empty.
	file, err := os.OpenFile(m.hostsFile(), os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "%-4095s\n", text)
	return errors.Join(err, file.Close())
}

// AddAddress gives the test a further address, at which the containers reach it.
func (m *Machine) AddAddress(ip string) error {
	return run([]string{"ip", "address", "replace", ip + "/32", "dev", "lo"})
}

// Network is a network namespace on the bridge.
type Network struct {
	IP   string // which no earlier network had
	name string
}

// NewNetwork makes a network for one container, or for those of a pod.
func (m *Machine) NewNetwork() (Network, error) {
	id := m.last.Add(1)
	n := Network{IP: fmt.Sprintf("10.231.%d.%d", 1+id/200, 1+id%200), name: fmt.Sprint("net", id)}
	return n, run(
		[]string{"ip", "netns", "add", n.name},
		[]string{"ip", "link", "add", n.name, "master", "bridge0", "up", "type", "veth", "peer", "name", "eth0", "netns", n.name},
		[]string{"ip", "-n", n.name, "address", "add", n.IP + "/16", "dev", "eth0"},
		[]string{"ip", "-n", n.name, "link", "set", "eth0", "up"},
		[]string{"ip", "-n", n.name, "link", "set", "lo", "up"},
		[]string{"ip", "-n", n.name, "route", "add", "default", "via", bridgeAddress},
	)
}

// Unplug makes the network drop all packets, as after a power cut.
func (n Network) Unplug() error { return run([]string{"ip", "link", "set", n.name, "nomaster"}) }

// Remove deletes the network, once its containers have ended.
func (n Network) Remove() error { return run([]string{"ip", "netns", "delete", n.name}) }
