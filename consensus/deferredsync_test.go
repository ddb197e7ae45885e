package consensus

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/lni/vfs"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/metastore/metastoretest"
	"skein/storage"
)

// heldDisk lets no sync of the Raft logs return while it is locked.
type heldDisk struct{ sync.RWMutex }

// MaybeError implements vfs.Injector.
func (d *heldDisk) MaybeError(vfs.Op) error {
	d.RLock()
	defer d.RUnlock()
	return nil
}

// deferredCase is a transaction on two tablets of a node that defers syncs. The first tablet is the primary.
type deferredCase struct {
	*testCluster
	disk   *heldDisk
	tables [2]*catalog.Table
}

const deferredTxn = "insert 1"

func newDeferredCase(t *testing.T) *deferredCase {
	c := &deferredCase{disk: &heldDisk{}}
	c.testCluster = newCluster(t, 1, func(cfg *NodeConfig) { cfg.Host.files, cfg.Host.RestAfter = vfs.Wrap(vfs.Default, c.disk), time.Hour })
	c.start(1)
	c.ready()
	for i, name := range []string{"first", "second"} {
		c.tables[i] = c.create(1, metastoretest.PlainTable(name, 1))
		c.commit(1, c.tables[i], c.tablet(i), 100)
	}
	return c
}

func (c *deferredCase) tablet(i int) catalog.TabletID { return c.tables[i].Tablets[0].ID }

func (c *deferredCase) prepare(i int) {
	c.t.Helper()
	command := storage.InlinePrepare{
		Prepare: storage.Prepare{Txn: deferredTxn, Segments: 1, Primary: c.tablet(0)}, Segment: insert(c.t, c.nodes[1], c.tables[i], 1).Inline,
	}
	if r := c.propose(1, c.tablet(i), command); r.Outcome != storage.Prepared {
		c.t.Fatalf("preparing: %v, %v", r.Outcome, r.Err)
	}
}

func (c *deferredCase) commitAt(timestamp uint64) storage.Commit {
	return storage.Commit{Txn: deferredTxn, Segments: 1, Timestamp: timestamp}
}

// copyOut copies a part of the node's directory, as the operating system has it now. It returns a function that puts the copy back.
func (c *deferredCase) copyOut(part string) (restore func()) {
	c.t.Helper()
	from, kept := filepath.Join(c.config(1).DataDir, part), filepath.Join(c.t.TempDir(), part)
	c.disk.Lock() // A sync during the copy would give it a sync record that is ahead of its log.
	defer c.disk.Unlock()
	if err := os.CopyFS(kept, os.DirFS(from)); err != nil {
		c.t.Fatal(err)
	}
	return func() {
		if err := os.RemoveAll(from); err != nil {
			c.t.Fatal(err)
		}
		if err := os.Rename(kept, from); err != nil {
			c.t.Fatal(err)
		}
	}
}

// crash restarts the node from copies, and returns on which tablets the transaction is prepared.
func (c *deferredCase) crash(copies ...func()) (prepared [2]bool) {
	c.t.Helper()
	c.stop(1)
	for _, restore := range copies {
		restore()
	}
	c.start(1)
	c.ready()
	for i := range prepared {
		c.agree(c.tablet(i))
		tablet, _ := c.nodes[1].Host().Tablet(c.tablet(i))
		prepared[i] = tablet.Prepared(deferredTxn)
	}
	return prepared
}

// endsWithoutSync runs some steps while the disk is held. If they do not end, it frees the disk and returns false.
func (c *deferredCase) endsWithoutSync(steps func()) bool {
	c.disk.Lock()
	giveUp := time.AfterFunc(5*time.Second, c.disk.Unlock)
	steps()
	if !giveUp.Stop() {
		return false
	}
	c.disk.Unlock()
	return true
}

// A background write of the node may wait for the held disk, and block the steps behind it. So the test has several
// attempts. A step that needs a sync of its own is blocked in all of them.
func TestOnlyTheDecidingEntryWaitsForTheDisk(t *testing.T) {
	t.Parallel()
	for range 4 {
		if blocked := commitOnHeldDisk(t); !blocked {
			return
		}
	}
	t.Fatal("a step that decides nothing has waited for the disk in every attempt")
}

func commitOnHeldDisk(t *testing.T) (blocked bool) {
	c := newDeferredCase(t)
	prepareBoth := func() {
		c.prepare(0)
		c.prepare(1)
	}
	if !c.endsWithoutSync(prepareBoth) {
		return true
	}
	c.disk.Lock()
	decision := c.commitAt(c.nodes[1].Clock().Now())
	decided := make(chan error)
	go func() {
		decision := decision
		decision.Participants = []catalog.TabletID{c.tablet(1)}
		_, err := c.nodes[1].Host().Propose(consensustest.Context(t), c.tablet(0), decision)
		decided <- err
	}()
	select {
	case err := <-decided:
		t.Fatalf("the primary has answered without a sync: %v", err)
	case <-time.After(200 * time.Millisecond):
	}
	c.disk.Unlock()
	if err := <-decided; err != nil {
		t.Fatal(err)
	}

	// The log of this moment lacks the secondary's commit, and the store has it.
	log := c.copyOut("raft")
	if !c.endsWithoutSync(func() { c.propose(1, c.tablet(1), decision) }) {
		return true
	}
	if prepared := c.crash(log, c.copyOut("store")); prepared != [2]bool{false, true} {
		t.Fatalf("prepared: %v", prepared)
	}
	if primary, _ := c.nodes[1].Host().Tablet(c.tablet(0)); primary.CommitRecordCount() != 1 {
		t.Errorf("the primary has %d commit records", primary.CommitRecordCount())
	}
	c.propose(1, c.tablet(1), decision)
	c.expectRows(c.tablet(0), 2)
	c.expectRows(c.tablet(1), 2)
	return false
}

// A store that kept their effects would skip the next entries, which get the same indexes.
func TestTheStoreForgetsEntriesThatTheLogHasLost(t *testing.T) {
	t.Parallel()
	c := newDeferredCase(t)
	log := c.copyOut("raft")
	for range 5 {
		c.prepare(1)
	}
	if prepared := c.crash(log, c.copyOut("store")); prepared != [2]bool{} {
		t.Fatalf("prepared: %v", prepared)
	}
	c.commit(1, c.tables[1], c.tablet(1), 1)
	c.expectRows(c.tablet(1), 2)
}

func TestACheckpointSyncsTheDeferredEntries(t *testing.T) {
	t.Parallel()
	c := newDeferredCase(t)
	c.prepare(1)
	if err := c.nodes[1].Store().Sync(); err != nil {
		t.Fatal(err)
	}
	c.crash(c.copyOut("raft"), c.copyOut("store"))
	c.commit(1, c.tables[1], c.tablet(1), 2)
	if r := c.propose(1, c.tablet(1), c.commitAt(c.nodes[1].Clock().Now())); r.Outcome != storage.Committed {
		t.Fatalf("committing: %v, %v", r.Outcome, r.Err)
	}
	c.expectRows(c.tablet(1), 3)
}

func TestOtherNodesDeferNothing(t *testing.T) {
	t.Parallel()
	for _, cfg := range []NodeConfig{{Standalone: true}, {LocalGateways: true}} {
		r := &replica{group: &group{host: &Host{cfg: (&Node{cfg: cfg}).hostConfig()}}}
		if r.singleReplica.Store(true); r.mayDefer(storage.Prepare{}) {
			t.Errorf("a node with %+v defers a Prepare", cfg)
		}
	}
}
