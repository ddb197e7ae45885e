package containers

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"skein/e2e/internal/harness"
)

// Spec describes a container.
type Spec struct {
	Image, Hostname string
	Network         Network
	Command, Env    []string
	Mounts          []Mount
	User, Group     int
	ExtraGroup      int // 0 for none
	ReadOnlyRoot    bool
}

// Mount shows a folder of the machine in a container.
type Mount struct {
	Source, Target string
	ReadOnly       bool
}

// Container is a process that Start has started.
type Container struct {
	Exited chan struct{}
	Output harness.LockedBuffer // both streams
	cmd    *exec.Cmd
}

// enter takes the root, its mode, the host name, the hosts file, triples for the mounts, "--" and the command.
const enter = `set -e; root=$1; mode=$2; hostname "$3"
mount --bind "$root" "$root"; mkdir -p "$root/proc" "$root/dev" "$root/etc"; touch "$root/etc/hosts"
mount --rbind /proc "$root/proc"; mount --rbind /dev "$root/dev"; mount --bind "$4" "$root/etc/hosts"
shift 4
while [ "$1" != -- ]; do mkdir -p "$root$2"; mount --bind -o "$3" "$1" "$root$2"; shift 3; done
[ "$mode" = rw ] || mount -o remount,bind,ro "$root"
shift; exec "$@"`

func mode(readOnly bool) string {
	if readOnly {
		return "ro"
	}
	return "rw"
}

// Start starts a container. The test's end kills it, and prints the end of its output if the test has failed.
func (m *Machine) Start(s Spec) (*Container, error) {
	chroot, err := exec.LookPath("chroot")
	if err != nil {
		return nil, err
	}
	root := filepath.Join(m.dir, fmt.Sprint("root", m.last.Add(1)))
	if err := run([]string{"cp", "--archive", "--link", m.image(s.Image), root}); err != nil {
		return nil, err
	}
	args := []string{"netns", "exec", s.Network.name, "unshare", "--mount", "--uts", "sh", "-c", enter, "sh", root, mode(s.ReadOnlyRoot), s.Hostname, m.hostsFile()}
	for _, mount := range s.Mounts {
		args = append(args, mount.Source, mount.Target, mode(mount.ReadOnly))
	}
	args = slices.Concat(args, []string{"--", "setpriv", "--no-new-privs", "env", "-i", "HOME=/", "HOSTNAME=" + s.Hostname}, s.Env, []string{chroot})
	if s.User != 0 {
		groups := "+" + strconv.Itoa(s.Group)
		if s.ExtraGroup != 0 {
			groups += ",+" + strconv.Itoa(s.ExtraGroup)
		}
		args = append(args, fmt.Sprintf("--userspec=+%d:+%d", s.User, s.Group), "--groups="+groups)
	}
	c := &Container{Exited: make(chan struct{}), cmd: exec.Command("ip", slices.Concat(args, []string{root}, s.Command)...)}
	c.cmd.Stdout, c.cmd.Stderr = &c.Output, &c.Output
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		defer close(c.Exited)
		_ = c.cmd.Wait() // ExitCode has the result.
	}()
	m.t.Cleanup(func() {
		c.Kill()
		harness.CheckInvariants(m.t, c.Output.String())
		if m.t.Failed() {
			lines := strings.SplitAfter(c.Output.String(), "\n")
			m.t.Logf("%s at %s, %q, %v:\n%s", s.Hostname, s.Network.IP, s.Command, c.cmd.ProcessState, strings.Join(lines[max(0, len(lines)-60):], ""))
		}
	})
	return c, nil
}

// ExitCode is that of a container that has ended. A signal gives 128 plus its number.
func (c *Container) ExitCode() int {
	if status := c.cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
		return 128 + int(status.Signal())
	}
	return c.cmd.ProcessState.ExitCode()
}

// Kill ends the container at once, and waits.
func (c *Container) Kill() {
	_ = c.cmd.Process.Kill() // It may have ended already.
	<-c.Exited
}

// Stop sends SIGTERM, and kills the container after a grace period. It fails unless the exit code is 0.
func (c *Container) Stop(grace time.Duration) error {
	if err := c.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	select {
	case <-c.Exited:
	case <-time.After(grace):
		c.Kill()
		return fmt.Errorf("the process did not stop within %v", grace)
	}
	if code := c.ExitCode(); code != 0 {
		return fmt.Errorf("the process stopped with exit code %d", code)
	}
	return nil
}
