package simulation

import (
	"fmt"
	"io"
	"testing"
	"time"

	"skein/catalog"
)

// Result is the outcome of one run.
type Result struct {
	// Failures are the violations that the checks have found.
	Failures []string
	// Counts says how often things happened, such as "transfer: ok" or "crashes".
	Counts map[string]int
}

// simulation is one run.
type simulation struct {
	*scheduler
	knobs  knobs
	faults faults
	result Result

	workers  []*workerNode
	gateways []*gatewayNode
	groups   map[uint64]*group
	objects  map[string][]byte // in the bucket
	tasks    taskGroup         // handlers, listeners and the ends of crashed processes

	topics  []topic
	clients taskGroup
	started int // clients
	history history
}

// longestRun is far more fake time than a run takes unless something hangs.
const longestRun = 30 * time.Minute

// Run simulates a cluster. It must be called inside detruntime.Bubble. If trace is not nil, it
// receives a line for every statement, message, log entry and fault.
func Run(t *testing.T, seed uint64, trace io.Writer) Result {
	s := &simulation{scheduler: newScheduler(seed, trace), groups: map[uint64]*group{}, result: Result{Counts: map[string]int{}}}
	s.objects = map[string][]byte{}
	s.history.retired = map[catalog.TableID]time.Duration{}
	s.knobs = chooseKnobs(s.scheduler)
	s.knobs.shrinkBounds(t)
	s.tracef("seed %d: %+v", seed, s.knobs)
	time.Sleep(s.between(0, time.Millisecond)) // The runtime's choices depend on the clock.

	stop := make(chan struct{})
	defer close(stop)
	go s.run(stop)
	s.after(longestRun, func() { panic(fmt.Sprintf("seed %d has not ended after %v", seed, longestRun)) })

	s.startCluster()
	defer s.stopCluster()
	if err := s.createTables(); err != nil {
		s.failf("creating the tables: %v", err)
		return s.result
	}
	s.startFaults()
	s.runClients()
	s.heal()
	s.checkEnd()
	return s.result
}

func (s *simulation) failf(format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	s.tracef("FAILED %s", message)
	s.result.Failures = append(s.result.Failures, message)
}
