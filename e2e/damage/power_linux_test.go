package damage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// TestPowerFailure fails the volumes of all nodes under writes, and mounts them again without a reboot. Nothing that
// was acknowledged may be lost, and nothing may be taken for damage.
func TestPowerFailure(t *testing.T) {
	testtier.Long(t)
	if !inMountNamespace(t) {
		return
	}
	tests := map[string]func(*testing.T){"one node": singleLosesPower, "three workers": clusterLosesPower}
	for _, name := range testtier.SelectParts(t, []string{"one node", "three workers"}) {
		t.Run(name, tests[name])
	}
}

func singleLosesPower(t *testing.T) {
	v, rng := newVolume(t), random(t.Name())
	node := harness.StartDev(t, v.data())
	b := newBank(t, harness.Dial(t, node.Flight))
	for round := range 8 {
		if round%4 == 3 {
			b.passCheckpoint(t, node.Flight, filepath.Join(v.data(), "worker"))
		}
		b.underWrites(t, node.Flight, 5+rng.IntN(40), node.Kill)
		v.losePower(t, rng, round)
		node = harness.StartDev(t, v.data())
		b.awaitRight(t, harness.Dial(t, node.Flight))
	}
}

func clusterLosesPower(t *testing.T) {
	cluster, rng := scenario{config: "set"}.plan(t), random(t.Name())
	var volumes []volume
	for i := range cluster.Workers {
		volumes = append(volumes, newVolume(t))
		cluster.SetWorkerFlag(i, "--data", volumes[i].data())
	}
	b := openBank(t, cluster)
	for round := range 3 {
		b.underWrites(t, cluster.Flight, 5+rng.IntN(40), func() {
			for _, p := range cluster.Workers {
				p.Kill()
			}
			cluster.Gateways[0].Kill()
		})
		for _, v := range volumes {
			v.losePower(t, rng, round)
		}
		cluster.StartAll()
		cluster.AwaitAll()
		expectHealing(t, cluster, b)
	}
	harness.ExpectRows(t, harness.Dial(t, cluster.Flight), "SELECT max(node_id) FROM skein.nodes", "3")
}

// inMountNamespace reports whether the process has its own mounts. If not, it runs the test in a child that has, so that
// no mount outlives the test.
func inMountNamespace(t *testing.T) bool {
	const variable = "E2E_DAMAGE_OWN_MOUNTS"
	if os.Getenv(variable) != "" {
		return true
	}
	args := []string{"-test.v", "-test.timeout=10m", "-test.run=^" + t.Name() + "$", fmt.Sprint("-seed=", *seed)}
	child := exec.CommandContext(t.Context(), os.Args[0], args...)
	child.Env = append(os.Environ(), variable+"=1", "E2E_BINARY="+harness.Binary)
	child.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // Go also makes the mounts private.
	switch out, err := child.CombinedOutput(); {
	case child.Process == nil:
		testtier.Unsupported(t, "this machine cannot make a mount namespace: %v", err)
	case err != nil:
		t.Fatalf("seed %d: %v:\n%s", *seed, err, out)
	case strings.Contains(string(out), "--- SKIP"):
		t.Skipf("%s", out)
	}
	return false
}

// volume is an ext4 file system in a file.
type volume struct{ image, dir string }

func newVolume(t *testing.T) volume {
	v := volume{filepath.Join(t.TempDir(), "image"), t.TempDir()}
	err := run("mkfs.ext4", "-q", "-m0", v.image, "2G")
	if err == nil {
		err = v.mount()
	}
	if err != nil {
		testtier.Unsupported(t, "this machine cannot mount a loop volume: %v", err)
	}
	t.Cleanup(func() { harness.NoError(t, unix.Unmount(v.dir, unix.MNT_DETACH)) })
	return v
}

func run(program string, args ...string) error {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}

func (v volume) mount() error { return run("mount", "-o", "loop,noinit_itable", v.image, v.dir) }

func (v volume) data() string { return filepath.Join(v.dir, "data") }

// losePower drops what a killed node has not synced, except for some files that the kernel might have written first. In
// round 0 those are the memtable logs, which then point to lost values.
func (v volume) losePower(t *testing.T, rng *rand.Rand, round int) {
	t.Helper()
	for _, path := range capture(t, v.data()).paths() {
		if (round == 0 && filepath.Ext(path) == ".mem") || (round > 0 && rng.IntN(3) == 0) {
			f, err := os.Open(filepath.Join(v.data(), path))
			harness.NoError(t, err)
			harness.NoError(t, errors.Join(f.Sync(), f.Close()))
		}
	}
	v.shutDown(t)
	harness.NoError(t, unix.Unmount(v.dir, 0))
	harness.NoError(t, v.mount())
	if report, code := admin(t, "check", v.data()); code != 0 {
		t.Errorf("round %d: the check exits with %d: %s", round, code, report)
	}
}

// shutDown stops the file system without flushing its data or its journal.
func (v volume) shutDown(t *testing.T) {
	t.Helper()
	const ext4Shutdown, noLogFlush, loopMajor = 0x8004587D, 2, 7
	root, err := os.Open(v.dir)
	harness.NoError(t, err)
	defer func() { harness.NoError(t, root.Close()) }()
	var own, parent unix.Stat_t
	harness.NoError(t, errors.Join(unix.Fstat(int(root.Fd()), &own), unix.Stat(filepath.Dir(v.dir), &parent)))
	if own.Dev == parent.Dev || unix.Major(own.Dev) != loopMajor {
		t.Fatalf("%s is not the test's loop volume", v.dir)
	}
	harness.NoError(t, unix.IoctlSetPointerInt(int(root.Fd()), ext4Shutdown, noLogFlush))
}
