package simulation

import (
	"slices"
	"time"
)

// stepKind says how much a message or a log entry has to do with a commit.
type stepKind int

const (
	noStep     stepKind = iota // a read, a poll or a heartbeat
	writeStep                  // any step of a write or a definition
	commitStep                 // a message that decides a transaction, or delivers the decision
)

// faults is the state of fault injection.
type faults struct {
	active    bool
	remaining int        // crashes, isolations, partitions, clock steps, stale disks and elections
	countdown int        // steps until the next of them
	readers   int        // so far; see holdForReader
	partition *partition // nil for none
	healed    chan struct{}
	recovery  taskGroup
}

func (s *simulation) startFaults() {
	s.tracef("faults begin")
	s.faults.active, s.faults.remaining, s.faults.healed = true, s.knobs.Faults, make(chan struct{})
	s.faults.countdown = s.stepsToFault()
}

// heal ends the faults, and returns when every process runs and is connected, and no client works.
func (s *simulation) heal() {
	if s.knobs.Lasting {
		s.faults.recovery.Wait()
	}
	s.tracef("faults end")
	s.faults.active = false
	close(s.faults.healed)
	s.faults.recovery.Wait()
	s.clients.Wait()
}

func (s *simulation) stepsToFault() int {
	if s.knobs.Aim == commitStep {
		return 1 + s.IntN(2*s.knobs.Operations)
	}
	return 1 + s.IntN(15*s.knobs.Operations)
}

// holdForReader sometimes starts a reader in the middle of a commit. It returns for how long the
// commit's next message is held back.
func (s *simulation) holdForReader(kind stepKind) time.Duration {
	if !s.faults.active || kind != commitStep || s.faults.readers == s.knobs.Readers || s.chance(0.6) {
		return 0
	}
	s.faults.readers++
	hold := 30*s.knobs.Latency + 2*s.knobs.Skew
	s.startReader(s.between(0, hold/2))
	return hold
}

// latency returns the time that a message or a log entry takes.
func (s *simulation) latency() time.Duration {
	if s.faults.active && s.chance(s.knobs.Stall) {
		return s.stall()
	}
	return s.between(s.knobs.Latency/10, s.knobs.Latency)
}

// stall returns an unusual delay.
func (s *simulation) stall() time.Duration {
	return s.between(0, pick(s.scheduler, 20*time.Millisecond, 100*time.Millisecond, 100*time.Millisecond, time.Second))
}

func (s *simulation) loses() bool   { return s.faults.active && s.chance(s.knobs.Loss) }
func (s *simulation) repeats() bool { return s.faults.active && s.chance(s.knobs.Repeat) }

// step is called before a message of a write arrives, and after an entry joins a log. A fault
// strikes at such a step, and usually one of the two processes that take part in it.
func (s *simulation) step(kind stepKind, from, to *process) {
	f := &s.faults
	if !f.active || f.remaining == 0 || kind < s.knobs.Aim {
		return
	}
	f.countdown--
	if f.countdown > 0 {
		return
	}
	victim := pick(s.scheduler, from, from, to, to, to, pick(s.scheduler, s.workers...).process)
	if victim.dead || victim.isolated {
		return
	}
	f.remaining, f.countdown = f.remaining-1, s.stepsToFault()
	at := slices.IndexFunc(s.workers, func(w *workerNode) bool { return w.process == victim })
	switch roll := s.IntN(11); {
	case f.partition == nil && s.chance(pick(s.scheduler, s.topics...).partitions):
		s.startPartition()
	case roll == 10:
		s.copyDisk(pick(s.scheduler, s.workers...))
	case roll == 9 && at >= 0:
		s.rollBackDisk(s.workers[at])
	case roll == 8 || s.knobs.WrongClocks && s.chance(0.5):
		s.breakClock()
	case roll < 5:
		s.crash(victim)
	case roll < 7:
		s.isolate(victim, true)
		s.recoverLater(func() { s.isolate(victim, false) })
	default:
		s.after(0, func() {
			for _, g := range s.groups {
				g.elect()
			}
		})
	}
}

func (s *simulation) crash(p *process) {
	s.result.Counts["crashes"]++
	if at := slices.IndexFunc(s.gateways, func(g *gatewayNode) bool { return g.process == p }); at >= 0 {
		s.crashGateway(s.gateways[at])
		s.startGateway(s.gateways[at])
		return
	}
	w := s.workers[slices.IndexFunc(s.workers, func(w *workerNode) bool { return w.process == p })]
	s.crashWorker(w)
	s.recoverLater(func() {
		<-w.stopped
		s.startWorker(w)
	})
}

func (s *simulation) isolate(p *process, isolated bool) {
	s.tracef("%s is isolated: %t", p.name, isolated)
	p.isolated = isolated
	for _, g := range s.groups {
		g.review()
	}
}

// recoverLater undoes a fault after a while. A long absence outlasts every timeout of a commit.
func (s *simulation) recoverLater(undo func()) {
	absence := s.between(0, pick(s.scheduler, 100*time.Millisecond, 3*time.Second, time.Minute, time.Minute))
	if absence > time.Second { // Meanwhile, the other nodes evict old outcomes.
		s.startClient(0, 100*time.Millisecond, 8, func(t topic) operation { return t.filler })
	}
	s.faults.recovery.Go(func() {
		select {
		case <-time.After(absence):
		case <-s.faults.healed:
		}
		undo()
		s.startReader(s.latency()) // The node that returns is stale, so read from it.
	})
}
