package consensus

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/rpc"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/powertest"
	"skein/consensus/internal/syncutil"
)

// powerMachine runs the successive processes of one powerNode. Only call is safe for concurrent use.
type powerMachine struct {
	t      *testing.T
	start  PowerStart
	client atomic.Pointer[rpc.Client]
	log    bytes.Buffer

	process *exec.Cmd // nil while the machine is off
	exited  chan struct{}
}

func newPowerMachines(t *testing.T, size int, restAfter time.Duration) (machines []*powerMachine) {
	members := newCluster(t, size, nil).members
	for id := range catalog.NodeID(size) {
		dir := t.TempDir()
		m := &powerMachine{t: t, start: PowerStart{
			Members: members, Node: id + 1, Dir: filepath.Join(dir, "data"), UndoDir: filepath.Join(dir, "undo"), RestAfter: restAfter,
		}}
		t.Cleanup(func() {
			if m.process != nil {
				m.kill()
				m.awaitExit()
			}
			if bytes.Contains(m.log.Bytes(), []byte("DATA RACE")) {
				t.Errorf("node %d has a data race", m.start.Node)
			}
			if t.Failed() {
				t.Logf("log of node %d:\n%s", m.start.Node, &m.log)
			}
		})
		machines = append(machines, m)
	}
	return machines
}

func (m *powerMachine) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatalf("node %d: %v", m.start.Node, err)
	}
}

// boot starts the node, which must never take a power failure for damage.
func (m *powerMachine) boot(seed uint64) {
	m.t.Helper()
	m.check(os.Mkdir(m.start.UndoDir, 0o700))
	m.log.WriteString("--- boot\n")
	process, exited := exec.Command(os.Args[0]), make(chan struct{})
	process.Env, process.Stderr = append(os.Environ(), powerNodeEnv+"=1"), &m.log
	in, err := process.StdinPipe()
	m.check(err)
	out, err := process.StdoutPipe()
	m.check(err)
	m.check(process.Start())
	go func() {
		defer close(exited)
		_ = process.Wait() // awaitExit checks the state.
	}()
	m.process, m.exited, m.start.Seed = process, exited, seed
	client := rpc.NewClient(pipePair{out, in})
	m.check(client.Call("node.Start", m.start, nil))
	m.client.Store(client)
}

func (m *powerMachine) call(method string, argument, reply any) error {
	return m.client.Load().Call("node."+method, argument, reply)
}

// must repeats a call until it succeeds.
func (m *powerMachine) must(method string, argument, reply any) {
	m.t.Helper()
	retryUntilDone(m.t, func() error {
		if syncutil.IsClosed(m.exited) {
			m.t.Fatalf("node %d has ended", m.start.Node)
		}
		if err := m.call(method, argument, reply); err != nil {
			return fmt.Errorf("%s(%v) on node %d: %w", method, argument, m.start.Node, err)
		}
		return nil
	})
}

func (m *powerMachine) kill() { _ = m.process.Process.Kill() } // It may have died at a sync.

// awaitExit fails the test if the process has ended by itself, as after a panic or a violated invariant.
func (m *powerMachine) awaitExit() {
	<-m.exited
	if state := m.process.ProcessState; state.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		m.t.Errorf("node %d has ended with %v", m.start.Node, state)
	}
	m.process = nil
}

// loseUnsynced completes the power failure of a killed node, and returns the number of lost sectors.
func (m *powerMachine) loseUnsynced(seed uint64) int {
	m.awaitExit()
	lost, err := powertest.LoseUnsynced(m.start.UndoDir, rand.New(rand.NewPCG(seed, 0)))
	m.check(err)
	return lost
}

const powerRetryPause = 5 * time.Millisecond

func retryUntilDone(t *testing.T, attempt func() error) {
	t.Helper()
	ctx := consensustest.Context(t)
	for err := attempt(); err != nil; err = attempt() {
		select {
		case <-ctx.Done():
			t.Fatal(err)
		case <-time.After(powerRetryPause):
		}
	}
}
