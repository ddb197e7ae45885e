package txn

import "skein/gateway/session"

// heldLock is an advisory lock that ends with a level of the transaction.
type heldLock struct {
	level   int
	release func() <-chan struct{}
}

// HeldLocks are a transaction's advisory locks. They are safe for concurrent use.
type HeldLocks struct {
	t    *Transaction
	list []heldLock // by ascending level; guarded by the transaction's mutex
}

// Add makes the transaction call release when it ends or rolls back to an earlier savepoint, and wait for the channel.
// If the transaction has failed already, Add does that at once, and returns the failure.
func (h *HeldLocks) Add(release func() <-chan struct{}) (err error) {
	h.t.mu.do(func() {
		if err = h.t.usable(); err == nil {
			h.list = append(h.list, heldLock{h.t.local.level, release})
		}
	})
	if err != nil {
		<-release()
	}
	return err
}

// since returns the locks of the levels from at on. The caller holds the mutex.
func (h *HeldLocks) since(at int) []heldLock {
	i := len(h.list)
	for i > 0 && h.list[i-1].level >= at {
		i--
	}
	return h.list[i:]
}

func (h *HeldLocks) merge(at int) {
	h.t.mu.do(func() {
		merged := h.since(at)
		for i := range merged {
			merged[i].level = at - 1
		}
	})
}

func (h *HeldLocks) undo(at int) {
	var released []<-chan struct{}
	h.t.mu.do(func() {
		for _, lock := range h.since(at) {
			released = append(released, lock.release())
		}
		h.list = h.list[:len(h.list)-len(released)]
	})
	for _, done := range released {
		<-done
	}
}

// mayIdle reports whether the transaction is exempt from the default idle timeout, because it holds only advisory locks.
// Flyway keeps its lock in such a transaction while another connection migrates, and would not notice the loss. The
// caller holds the mutex.
func (h *HeldLocks) mayIdle() bool {
	t := h.t
	return len(h.list) > 0 && t.idleLimit == session.DefaultIdleInTransaction && t.ceiling.Value == 0 &&
		len(t.writtenVersions.list) == 0 && t.Catalog.preview == nil && !KeepsSnapshot(t.Snapshot.isolation) && t.Cursors.oldest(0) == 0
}
