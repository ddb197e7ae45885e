package sweep

import (
	"context"
	"flag"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/metastore/sweepstate"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

var seeds = flag.Uint64("seeds", 60, "how many histories TestModel runs")

// The second cluster of a history.
const (
	noOther    = iota
	oldCopy    // It starts after the original has written another marker.
	recentCopy // It starts at any time, and both clusters search the bucket at each tick.
	takeover   // It starts when the original has cooled more rows and then stopped.
	twin       // It is a new cluster with the same id.
	fork       // It starts at any time.
	otherCount
)

// model runs actors as coroutines, and switches between them before and after each request.
type model struct {
	*world
	kind            int
	original, other *cluster
	settings        Settings
	actors          []*actor
	current         *actor
	step            int
	violation       string

	copied     time.Duration // the original's clock when the copy was taken
	mayStart   bool
	hasStarted bool
}

type actor struct {
	resume func() (struct{}, bool)
	kill   func()
	yield  func(struct{}) bool
	wakes  int // the step until which it is paused
}

func newModel(seed uint64, without guard) *model {
	m := &model{world: newWorld(seed), kind: int(seed % otherCount), settings: Settings{Interval: 1, Delay: 2, ScrubInterval: 8}}
	m.without, m.original = without, m.newCluster("a")
	m.pause = func() bool { return m.current == nil || m.current.yield(struct{}{}) && m.random.IntN(400) > 0 }
	m.removing = func(by *cluster, name string) {
		if !strings.HasPrefix(name, by.id+"/") && !strings.Contains(name, "/pins/") {
			m.violate("%s has deleted %s", by.id, name)
		}
		for _, c := range m.clusters {
			if slices.Contains(c.needs(), name) && !c.excused[name] || slices.Contains(c.lost, name) {
				m.violate("the live object %s was deleted", name)
			}
		}
	}
	return m
}

func (m *model) violate(format string, args ...any) {
	if m.violation == "" {
		m.violation = fmt.Sprintf("step %d: ", m.step) + fmt.Sprintf(format, args...)
	}
}

func (m *model) spawn(f func()) {
	a := &actor{}
	a.resume, a.kill = iter.Pull(func(yield func(struct{}) bool) { a.yield = yield; f() })
	m.actors = append(m.actors, a)
}

// schedule lets an actor go on for some requests, pauses it for long, or kills it. All later requests of a killed actor fail.
func (m *model) schedule() {
	at := m.random.IntN(len(m.actors))
	a, alive := m.actors[at], true
	m.current = a
	switch dice := m.random.IntN(100); {
	case a.wakes > m.step:
	case dice < 1:
		a.kill()
		alive = false
	case dice < 6:
		a.wakes = m.step + m.random.IntN(600)
	default:
		for n := 1 + m.random.IntN(24); n > 0 && alive; n-- {
			_, alive = a.resume()
		}
	}
	m.current = nil
	if !alive {
		m.actors = slices.Delete(m.actors, at, at+1)
	}
}

func (m *model) run(steps int) {
	for ; m.step < steps && m.violation == ""; m.step++ {
		c := m.clusters[m.random.IntN(len(m.clusters))]
		switch dice := m.random.IntN(100); {
		case dice < 70 && len(m.actors) > 0:
			m.schedule()
		case dice == 99 && m.step > steps/5:
			m.advanceOther()
		case c.running:
			m.act(c)
		}
	}
	for _, a := range m.actors { // The paused ones wake up last.
		for m.current = a; ; {
			if _, alive := a.resume(); !alive {
				break
			}
		}
	}
	m.current = nil
}

// act starts an actor of a cluster, or changes a tablet.
func (m *model) act(c *cluster) {
	live := c.live()
	if len(live) < 2 {
		c.addTablet()
		return
	}
	id, node := live[m.random.IntN(len(live))], nodes[m.random.IntN(len(nodes))]
	t, s, life := c.tablets[id], c.sweeper(), c.life
	_, here := t.applied[node]
	switch dice := m.random.IntN(100); {
	case dice < 33 && len(m.actors) >= 12:
	case dice < 18:
		m.spawn(func() {
			if life != c.life || t.gone {
				return
			}
			if name := c.cool(id); name != "" && m.objects[name] == nil && !c.excused[name] {
				m.violate("the deleted object %s was named", name)
			}
		})
	case dice < 48 && !c.state.InUse():
	case dice < 33:
		m.spawn(func() { _ = s.Round(context.Background(), m.roundSettings()) }) // Requests fail at random.
	case dice < 48:
		m.tick(c)
	case dice < 56:
		c.release(id, m.random.IntN(3))
	case dice < 66:
		t.catchUp()
	case dice < 86 && !here: // A move starts from an empty replica.
		t.applied[node] = 0
	case dice < 74:
		t.applied[node] += m.random.IntN(len(t.log) - t.applied[node])
	case dice < 82:
		t.applied[node], t.reading[node] = len(t.log)-1, t.last().named // A read first waits for the log.
	case dice < 86:
		if len(t.applied) > 2 {
			delete(t.applied, node)
			delete(t.reading, node)
		}
	case dice < 89: // a new table, or the target of a split
		c.addTablet()
	case dice < 92: // a dropped table, or the source of a split
		t.gone = true
	case dice < 95:
		maps.DeleteFunc(c.tablets, func(_ catalog.TabletID, t *tablet) bool { return t.gone })
	case dice < 99:
		c.down = catalog.NodeID(m.random.IntN(7))
	case m.kind == noOther:
		m.recoverOrResume(c)
	}
}

func (m *model) roundSettings() Settings {
	if m.without == delay {
		return Settings{Interval: 1}
	}
	return m.settings
}

func (m *model) tick(c *cluster) {
	for _, each := range m.clusters {
		if each.running && each.state.InUse() && (each == c || m.kind == recentCopy) {
			if _, err := each.sweeper().Tick(context.Background(), each.state.Clock, 1); err != nil {
				m.violate("a tick has failed: %v", err)
			}
		}
	}
}

// resume is an operator who confirms a conflict that the first call finds.
func (c *cluster) resume(ctx context.Context) (bool, error) {
	resumed, err := c.sweeper().Resume(ctx)
	if sqlstate.CodeOf(err) == sqlstate.ObjectNotInState {
		return c.sweeper().Resume(ctx)
	}
	return resumed, err
}

// recoverOrResume takes each tablet back to one of its replicas. The objects of the lost entries must stay until the
// operator resumes the sweep.
func (m *model) recoverOrResume(c *cluster) {
	if c.lost != nil {
		c.lost = nil
		if _, err := c.resume(context.Background()); err != nil {
			m.violate("resuming has failed: %v", err)
		}
		return
	}
	c.lost = append(c.needs(), "")
	c.restart()
	for _, id := range c.live() {
		t := c.tablets[id]
		t.log = t.log[:1+t.applied[slices.Max(slices.Collect(maps.Keys(t.applied)))]]
		t.catchUp()
	}
	if m.without != suspension {
		c.state = c.state.Stop(sweepstate.Recovered)
	}
}

// advanceOther takes the next step in the life of the second cluster.
func (m *model) advanceOther() {
	a, ctx := m.original, context.Background()
	switch {
	case m.kind == noOther || m.hasStarted:
	case m.kind == twin:
		m.other, m.hasStarted = m.newCluster(a.id), true
	case m.other == nil:
		m.takeCopy()
	case m.mayStart:
		b := m.other
		if m.kind == fork {
			b.id, b.state = "b", b.state.Fork(a.id, "token")
		}
		if m.kind == takeover {
			a.running = false
			a.restart()
		}
		b.running, m.hasStarted = true, true
		s := b.sweeper()
		m.spawn(func() {
			if _, err := s.Check(ctx); err == nil && m.kind == fork {
				m.protectCopy()
			}
		})
	case m.kind == takeover:
		for _, name := range a.needs() {
			m.mayStart = m.mayStart || !m.other.inherits(name)
		}
	default:
		_, err := a.sweeper().Check(ctx)
		m.mayStart = err == nil
	}
}

// inherits reports whether a copy has an object's claim in a log.
func (c *cluster) inherits(name string) bool {
	for _, t := range c.tablets {
		if slices.ContainsFunc(t.log, func(e entry) bool { return e.open == name }) {
			return true
		}
	}
	return false
}

func (m *model) takeCopy() {
	a := m.original
	if !a.state.InUse() {
		return
	}
	m.other, m.copied, m.mayStart = a.clone(), a.state.Clock, m.kind == recentCopy || m.kind == fork
	for _, t := range m.other.tablets {
		for _, e := range t.log {
			m.other.excused[e.open] = true
		}
	}
	if m.random.IntN(2) == 0 { // The original drops its tables, and sweeps before the copy has a pin.
		for _, t := range a.tablets {
			t.gone = true
		}
		clear(a.tablets)
		for range 2 {
			_ = a.sweeper().Round(context.Background(), m.roundSettings())
		}
	}
	if m.kind == fork && m.random.IntN(2) == 0 {
		m.advanceOther()
	} else if s := a.sweeper(); m.kind != fork && m.random.IntN(2) == 0 {
		m.spawn(func() {
			if _, err := s.Pin(context.Background(), "copy"); err == nil {
				m.protectCopy()
			}
		})
	}
}

// protectCopy is called when a pin for the copy is written. If that is within the delay, the copy has lost nothing.
func (m *model) protectCopy() {
	if m.original.state.Clock-m.copied >= m.settings.Delay {
		return
	}
	for _, id := range m.other.live() {
		for _, name := range m.other.tablets[id].last().named {
			if delete(m.other.excused, name); m.objects[name] == nil {
				m.violate("%s was deleted before the delay had passed", name)
			}
		}
	}
}

// settle ends all faults, and checks that nothing but the named objects remains.
func (m *model) settle() {
	ctx, stays := context.Background(), []*cluster{m.original}
	if m.kind == fork && m.hasStarted {
		stays = append(stays, m.other)
	} else if m.other != nil {
		m.original.next = max(m.original.next, m.other.next) // The objects of tablets that it has never had would stay.
	}
	m.clusters = stays
	for _, c := range stays {
		if c.state.Stopped == sweepstate.Conflict && (m.other == nil || m.kind == fork) {
			m.violate("a cluster has taken its own marker for a foreign one")
		}
		c.down, c.lost, c.running = 0, nil, true
		maps.DeleteFunc(c.tablets, func(_ catalog.TabletID, t *tablet) bool { return t.gone })
		for _, id := range c.live() {
			// Claims of lost entries, or of the other cluster, are settled once the tablet has made as many.
			c.tablets[id].append(entry{named: c.tablets[id].last().named, claim: 1 << 20})
			c.tablets[id].catchUp()
		}
		_ = c.sweeper().Unpin(ctx, "copy") // Not every history has it.
		if _, err := c.resume(ctx); err != nil {
			m.violate("resuming has failed: %v", err)
		}
	}
	m.expectOnlyNamed()
	if len(stays) == 2 {
		clear(m.other.tablets)
		m.expectOnlyNamed()
		for name := range m.objects {
			if strings.Contains(name, "/pins/") {
				m.violate("the pin %s remains", name)
			}
		}
	}
}

func (m *model) expectOnlyNamed() {
	var named []string
	for range 5 {
		named = nil
		for _, c := range m.clusters {
			named = append(named, c.needs()...)
			m.tick(c)
			if err := c.sweeper().Round(context.Background(), m.settings); err != nil {
				m.violate("a round has failed: %v", err)
			}
		}
	}
	markers := 0
	for name := range m.objects {
		if clusterOf(name) != "" && !slices.Contains(named, name) {
			m.violate("the garbage %s remains", name)
		} else if strings.HasPrefix(name, "a/markers/") {
			markers++
		}
	}
	if markers > keptMarkers+1 {
		m.violate("%d markers remain", markers)
	}
}

const modelSteps = 3000

// No schedule of sweepers, uploaders and copies deletes an object that is needed, and all others go in the end.
func TestModel(t *testing.T) {
	t.Parallel()
	for seed := range *seeds {
		m := newModel(seed, "")
		m.run(modelSteps)
		if m.settle(); m.violation != "" {
			t.Fatalf("seed %d: %s", seed, m.violation)
		}
	}
}

// The model would notice the loss of any guard.
func TestModelNeedsEachGuard(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, g := range []guard{claimFence, readers, allAnswers, ownMarkers, conflictFile, uploadChecks, pins, suspension, delay} {
		t.Run(string(g), func(t *testing.T) {
			for seed := range uint64(600) {
				m := newModel(seed, g)
				if m.run(modelSteps); m.violation != "" {
					t.Logf("seed %d: %s", seed, m.violation)
					return
				}
			}
			t.Error("no history has lost an object")
		})
	}
}
