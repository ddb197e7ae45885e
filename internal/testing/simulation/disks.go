package simulation

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/lni/dragonboat/v4"

	"skein/consensus"
)

// The model of Raft cannot lose entries, so a stale disk never joins a group here. Its start either is
// refused, or ends at its first replica with errAdmitted. Then the operator puts the current disk back.
var errAdmitted = errors.New("a stale disk has reached its first Raft group")

// ReadGenerations implements raftapi.Machine.
func (h *raftHost) ReadGenerations() []byte { return h.worker.generations }

// WriteGenerations implements raftapi.Machine.
func (h *raftHost) WriteGenerations(data []byte) error {
	if h.process.dead {
		return dragonboat.ErrClosed
	}
	h.worker.generations = data
	return nil
}

// Listen implements raftapi.Machine.
func (h *raftHost) Listen(answer func([]byte) []byte) { h.answer = answer }

// Greet implements raftapi.Machine. A greeting takes no time.
func (h *raftHost) Greet(address string, request []byte) ([]byte, error) {
	s := h.sim
	at := slices.IndexFunc(s.workers, func(w *workerNode) bool { return w.identity.Own().RaftAddress == address })
	if at < 0 || !s.answers(s.workers[at], h.process) {
		return nil, errReset
	}
	peer := s.workers[at]
	if h.worker.stale {
		h.met = append(h.met, peer.raft)
	} else {
		h.greeted[peer.raft] = true
	}
	return peer.raft.answer(request), nil
}

func (s *simulation) answers(w *workerNode, caller *process) bool {
	return w.raft != nil && w.raft.answer != nil && !w.process.dead && !caller.dead && s.reaches(caller, w.process)
}

// snapshot returns a machine with a copy of a worker's disk.
func (w *workerNode) snapshot() *workerNode {
	return &workerNode{
		identity: w.identity, name: w.name, wall: w.wall, disk: must(w.disk.Copy()), logs: maps.Clone(w.logs), generations: w.generations, stale: true,
	}
}

// startStale starts a snapshot, and returns the processes that it has greeted and whether it was refused.
func (s *simulation) startStale(w *workerNode, self consensus.Peer) (met []*raftHost, refused bool) {
	defer func() { check(w.disk.Close()) }()
	_, err := s.startNode(w, self)
	w.stopScheduler()
	s.tracef("the stale disk of %s ends with: %v", w.name, err)
	refused = errors.Is(err, consensus.ErrRolledBack) || errors.Is(err, consensus.ErrCopy)
	if !refused && !errors.Is(err, errAdmitted) {
		s.failf("the stale disk of %s fails with %v", w.name, err)
	}
	return w.raft.met, refused
}

// copyDisk starts a copy of a running worker's disk at another address.
func (s *simulation) copyDisk(w *workerNode) {
	s.faults.recovery.Go(func() {
		if w.process.dead {
			return
		}
		copied := w.snapshot()
		time.Sleep(s.stall())
		met, refused := s.startStale(copied, consensus.Peer{RaftAddress: "copy:1", FlightAddress: "copy:2"})
		if refused {
			s.result.Counts["refused copies"]++
		} else if slices.ContainsFunc(met, func(h *raftHost) bool { return h.worker == w }) {
			s.failf("a copy of %s starts beside its original", w.name)
		}
	})
}

// rollBackDisk takes a snapshot of a crashed worker, lets the worker run, and then starts it from the snapshot.
func (s *simulation) rollBackDisk(w *workerNode) {
	s.crashWorker(w)
	s.faults.recovery.Go(func() {
		<-w.stopped
		old := w.snapshot()
		s.startWorker(w)
		later := w.raft
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		ready := w.node.WaitReady(ctx) == nil
		cancel()
		clear(later.greeted) // Processes greeted from now on see a generation that the snapshot lacks.
		time.Sleep(s.between(0, 3*time.Second))
		if later.process.dead { // Another fault was first, and starts the worker again.
			check(old.disk.Close())
			return
		}
		s.crashWorker(w)
		<-w.stopped
		met, refused := s.startStale(old, consensus.Peer{})
		if refused {
			s.result.Counts["refused snapshots"]++
		} else if ready && slices.ContainsFunc(met, func(h *raftHost) bool { return later.greeted[h] }) {
			s.failf("%s starts from an old snapshot, although it has met a peer that knows better", w.name)
		}
		s.startWorker(w)
	})
}

// checkNotRefused fails if the cluster has taken a worker's current disk for a stale one.
func (s *simulation) checkNotRefused(w *workerNode) {
	if err := w.node.Refusal(); err != nil {
		s.failf("%s is refused: %v", w.name, err)
	}
}
