package harness

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"skein/internal/base/threshold"
)

// The documented exit codes of the binary.
const (
	ExitFailure     = 1
	ExitUnreachable = 2
	ExitDamaged     = 3
	ExitInUse       = 4
	ExitInterrupted = 130
)

// Process is a running skein.
type Process struct {
	t      *testing.T
	Cmd    *exec.Cmd
	Exited chan struct{}
	Err    error       // of Wait, after Exited
	Lines  chan string // of the standard output
	Stderr LockedBuffer
}

// LockedBuffer collects output. It is safe for concurrent use.
type LockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *LockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *LockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// variables has the environment variable that setVariable has given to each test, by the name of the test.
var variables sync.Map

// ShrinkThresholds gives the smallest thresholds to the processes that a test starts from now on.
// That includes those of its subtests.
func ShrinkThresholds(t *testing.T) { setVariable(t, threshold.Variable, "smallest") }

// UseBucket gives a folder as the bucket to the processes that a test starts from now on. Unlike a flag, the variable does not
// stop an earlier release.
func UseBucket(t *testing.T) { setVariable(t, "SKEIN_BUCKET", t.TempDir()) }

func setVariable(t *testing.T, name, value string) {
	variables.Store(t.Name(), name+"="+value)
	t.Cleanup(func() { variables.Delete(t.Name()) })
}

// variablesOf returns the variables of a test and of its parents.
func variablesOf(test string) (all []string) {
	if last := strings.LastIndexByte(test, '/'); last >= 0 {
		all = variablesOf(test[:last])
	}
	if own, ok := variables.Load(test); ok {
		all = append(all, own.(string))
	}
	return all
}

// Start runs skein with arguments; the test's end kills it if it still runs.
func Start(t *testing.T, args ...string) *Process {
	t.Helper()
	return StartProgram(t, Binary, args...)
}

// StartProgram is Start with another build of the program.
func StartProgram(t *testing.T, program string, args ...string) *Process {
	t.Helper()
	TrackSources()
	p := &Process{t: t, Cmd: exec.Command(program, args...), Exited: make(chan struct{}), Lines: make(chan string, 1000)}
	p.Cmd.Stderr = &p.Stderr
	if slices.Contains(args, ":memory:") { // A server that is killed cannot remove its directory.
		p.Cmd.Env = append(os.Environ(), "TMPDIR="+t.TempDir())
	}
	if program == Binary && len(args) > 0 && (args[0] == "dev" || args[0] == "worker") {
		// History must not depend on how full this machine's disk is. The flag overrides this.
		p.Cmd.Env = append(p.Cmd.Environ(), "SKEIN_HISTORY_MIN_FREE=0")
		p.Cmd.Env = append(p.Cmd.Env, "SKEIN_DISK_RESERVE=none") // Data directories may be in memory.
	}
	if own := variablesOf(t.Name()); own != nil {
		p.Cmd.Env = append(p.Cmd.Environ(), own...)
	}
	out, err := p.Cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		for s := bufio.NewScanner(out); s.Scan(); {
			p.Lines <- s.Text()
		}
		close(p.Lines)
		p.Err = p.Cmd.Wait()
		close(p.Exited)
	}()
	t.Cleanup(func() {
		state := "was running"
		select {
		case <-p.Exited:
			state = fmt.Sprintf("had ended with %v", p.Cmd.ProcessState)
		default:
		}
		p.Kill()
		CheckInvariants(t, p.Stderr.String())
		if t.Failed() {
			t.Logf("log of skein %s, which %s:\n%s", strings.Join(args, " "), state, p.Stderr.String())
		}
	})
	return p
}

// Kill ends the process as a power cut would end it, and waits.
func (p *Process) Kill() {
	p.saveCoverage()
	_ = p.Cmd.Process.Kill() // it may have ended already
	<-p.Exited
}

// Stop ends the process with a signal and expects success.
func (p *Process) Stop() {
	p.t.Helper()
	if err := p.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatal(err)
	}
	select {
	case <-p.Exited:
		if p.Err != nil {
			p.t.Fatalf("skein ended with %v:\n%s", p.Err, p.Stderr.String())
		}
	case <-time.After(Timeout):
		p.t.Fatal("skein did not stop")
	}
}

// Command runs a skein command to its end and returns what it printed.
func Command(t *testing.T, stdin string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	TrackSources()
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, Binary, args...)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errs
	err := cmd.Run()
	CheckInvariants(t, errs.String())
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// AwaitRefusal waits until a process has ended with a failure, and checks its log for texts.
func (p *Process) AwaitRefusal(texts ...string) {
	p.t.Helper()
	select {
	case <-p.Exited:
	case <-time.After(Timeout):
		p.t.Fatal("skein goes on")
	}
	if err := ContainsAll(p.Stderr.String(), texts...); err != nil || p.Err == nil {
		p.t.Fatalf("skein ended with %v: %v", p.Err, err)
	}
}

// AwaitLog waits until the log has some texts.
func (p *Process) AwaitLog(texts ...string) {
	p.t.Helper()
	Eventually(p.t, "the log", func(context.Context) error { return ContainsAll(p.Stderr.String(), texts...) })
}
