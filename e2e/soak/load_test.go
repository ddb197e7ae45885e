//go:build linux

package soak

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// stepsPerSession makes the clients reconnect, so that what a session leaves behind adds up.
const stepsPerSession = 20

// errIdle is the result of a step that has found nothing wrong, but no progress either.
var errIdle = errors.New("no progress")

// step is a unit of a workload. It returns nil if the workload has made progress.
type step func(ctx context.Context, s *session, random *rand.Rand) error

// workload repeats a step at a pace.
type workload struct {
	name string
	pace time.Duration
	dial dialer // nil if the step runs no SQL
	step step
	// slow workloads advance rarely, as with the periods of a rollup or a ttl, so faults do not wait for them.
	slow bool
	// rare workloads are slow ones that may pause for minutes. Only their owner checks their progress.
	rare bool

	progress atomic.Int64
	advanced atomic.Pointer[time.Time]
}

// load owns the goroutines of the workloads. An error that no fault explains fails the test.
type load struct {
	t         *testing.T
	workloads []*workload
	tolerance tolerance
	stopped   chan struct{}
	// stop waits for the running steps, because a cancelled statement could commit later.
	stop func()
	all  sync.WaitGroup
}

func newLoad(t *testing.T) *load {
	l := &load{t: t, stopped: make(chan struct{})}
	l.stop = sync.OnceFunc(func() {
		close(l.stopped)
		l.all.Wait()
	})
	return l
}

func (l *load) start(w *workload) {
	l.workloads = append(l.workloads, w)
	w.advanced.Store(new(time.Now()))
	random := rand.New(rand.NewPCG(*seed, uint64(len(l.workloads))))
	l.all.Go(func() {
		if err := l.drive(w, random); err != nil {
			l.t.Errorf("%s: %s: %v", time.Now().Format(time.TimeOnly), w.name, err)
		}
	})
}

func (l *load) drive(w *workload, random *rand.Rand) error {
	s := &session{dial: w.dial}
	defer s.close()
	pace := time.NewTicker(w.pace)
	defer pace.Stop()
	for steps := 1; ; steps++ {
		began := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		err := w.step(ctx, s, random)
		cancel()
		switch {
		case err == nil:
			w.progress.Add(1)
			w.advanced.Store(new(time.Now()))
		case errors.Is(err, errIdle):
		case time.Since(began) >= patience:
			return fmt.Errorf("a step has stalled: %w", err)
		case l.tolerance.accepts(err, began):
			s.close()
		default:
			return err
		}
		if steps%stepsPerSession == 0 {
			s.close()
		}
		select {
		case <-l.stopped:
			return nil
		case <-pace.C:
		}
	}
}

// whenChanged makes a step that has progress when the rows of a query have changed.
func whenChanged(query string) step {
	var last []string
	return func(ctx context.Context, s *session, _ *rand.Rand) error {
		rows, err := s.query(ctx, query)
		if err != nil {
			return err
		}
		before := last
		if last = rows; before == nil || slices.Equal(rows, before) {
			return errIdle
		}
		return nil
	}
}

// whenRisen makes a step that has progress when a counter has risen in one of the processes.
func whenRisen(processes []*process, counter string) step {
	last := map[*process]float64{}
	return func(ctx context.Context, _ *session, _ *rand.Rand) error {
		result := errIdle
		for _, p := range processes {
			metrics, err := scrape(ctx, p.http)
			if err != nil {
				continue // It may be down.
			}
			if metrics[counter] > last[p] {
				result = nil
			}
			last[p] = metrics[counter]
		}
		return result
	}
}

// advance returns a condition that holds once each of the workloads has made n more steps with progress.
func advance(n int64, workloads ...*workload) func() bool {
	goals := map[*workload]int64{}
	for _, w := range workloads {
		goals[w] = w.progress.Load() + n
	}
	return func() bool {
		return !slices.ContainsFunc(workloads, func(w *workload) bool { return w.progress.Load() < goals[w] })
	}
}

// quick returns the workloads that are not slow.
func (l *load) quick() []*workload {
	return slices.DeleteFunc(slices.Clone(l.workloads), func(w *workload) bool { return w.slow })
}

// regular returns the workloads that are not rare.
func (l *load) regular() []*workload {
	return slices.DeleteFunc(slices.Clone(l.workloads), func(w *workload) bool { return w.rare })
}

// expectProgress ends the test if a workload has stalled.
func (l *load) expectProgress() {
	for _, w := range l.regular() {
		if time.Since(*w.advanced.Load()) > patience {
			l.t.Fatalf("%s has made no progress for %s\n%s", w.name, patience, l.summary())
		}
	}
}

func (l *load) summary() string {
	var counts []string
	for _, w := range l.workloads {
		counts = append(counts, fmt.Sprint(w.name, " ", w.progress.Load()))
	}
	return fmt.Sprintf("steps: %s; tolerated errors: %s", strings.Join(counts, ", "), l.tolerance.summary())
}
