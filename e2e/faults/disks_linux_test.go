package faults

import (
	"bufio"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// The scripts get a mount point, print a line once they have acted, and undo that when their input ends. They thus clean up
// even if the test is killed.
const (
	mountScript = `mkfs.ext4 -q -m0 "$0.image" 2G >&2 && mkdir "$0" && mount -o loop,noinit_itable "$0.image" "$0" || exit
		trap 'umount -l "$0"' EXIT; echo; read -r || true`
	// A script works in the volume, so that it still finds it after it has been unmounted.
	stallScript = `cd "$0" && fsfreeze -f . || exit
		trap 'fsfreeze -u .' EXIT; echo; read -r || true`
)

// slowScript lets writes pass once in some seconds. The leaders on the volume need not miss an election timeout.
func slowScript(seconds string) string {
	return `cd "$0" && echo || exit
		while fsfreeze -f . || exit; read -r -t ` + seconds + `; timedOut=$(($? > 128)); fsfreeze -u . || exit; ((timedOut)); do :; done`
}

// hold runs a script until end is called, or the test ends.
func hold(t *testing.T, script, dir string) (end func(), _ error) {
	var stderr harness.LockedBuffer
	cmd := exec.Command("bash", "-c", script, dir)
	cmd.Stderr, cmd.SysProcAttr = &stderr, &syscall.SysProcAttr{Setsid: true} // A signal to the test's group must not reach it.
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	harness.NoError(t, errors.Join(inErr, outErr, cmd.Start()))
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		return nil, fmt.Errorf("%w: %s", errors.Join(err, cmd.Wait()), stderr.String())
	}
	end = sync.OnceFunc(func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
			t.Errorf("%s: %v: %s", dir, err, stderr.String())
		}
	})
	t.Cleanup(end)
	return end, nil
}

// useVolumes gives each worker an ext4 file system in a file.
func useVolumes(l *lab) {
	for i := range l.Workers {
		dir := filepath.Join(l.T.TempDir(), "volume")
		if _, err := hold(l.T, mountScript, dir); err != nil {
			testtier.Unsupported(l.T, "this machine cannot mount a loop volume: %v", err)
		}
		l.SetWorkerFlag(i, "--data", filepath.Join(dir, "data"))
	}
}

// impair runs a script on a volume of useVolumes.
func (l *lab) impair(worker int, script string) (end func()) {
	const loopMajor = 7
	dir := filepath.Dir(l.Data[worker])
	var own, parent unix.Stat_t
	harness.NoError(l.T, errors.Join(unix.Stat(dir, &own), unix.Stat(filepath.Dir(dir), &parent)))
	if own.Dev == parent.Dev || unix.Major(own.Dev) != loopMajor {
		l.T.Fatalf("%s is not the test's loop volume", dir)
	}
	end, err := hold(l.T, script, dir)
	harness.NoError(l.T, err)
	return end
}

func stallDisk(l *lab) (end func()) { return l.impair(l.faulty, stallScript) }

func slowDownDisk(l *lab) (end func()) { return l.impair(l.faulty, slowScript("1")) }

func slowDisk(l *lab) string {
	return fmt.Sprintf(`disk: .*Stalled or very slow on node %d\b`, l.faulty+1)
}

// stalledDisk also accepts a hung worker. A thread that waits for a mapped page blocks Go's next garbage collection, and
// with it the whole process.
func stalledDisk(l *lab) string { return slowDisk(l) + "|" + noAnswer(l) }
