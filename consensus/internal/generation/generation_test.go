package generation

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"skein/catalog"
)

type memoryFile struct {
	data []byte
	full bool
}

func (f *memoryFile) Read() ([]byte, error) { return f.data, nil }

func (f *memoryFile) Write(data []byte) error {
	if f.full {
		return errors.New("no space")
	}
	f.data = data
	return nil
}

// machine runs a tracker on a file that outlives it.
type machine struct {
	*Tracker
	t    *testing.T
	id   catalog.NodeID
	file *memoryFile
	now  *time.Time
}

func machines(t *testing.T, count int) (all []*machine) {
	now := time.Unix(1_700_000_000, 0)
	for id := range count {
		m := &machine{t: t, id: catalog.NodeID(id + 1), file: &memoryFile{}, now: &now}
		m.restart()
		m.advance()
		all = append(all, m)
	}
	return all
}

func (m *machine) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) restart() {
	var err error
	m.Tracker, err = Open(m.id, m.file)
	m.must(err)
}

func (m *machine) restore(snapshot []byte) {
	m.file.data = snapshot
	m.restart()
}

func (m *machine) advance() {
	*m.now = m.now.Add(time.Second)
	m.must(m.Advance(*m.now))
}

// dial greets a peer from an address. The peer has "home" as the caller's registered address.
func (m *machine) dial(peer *machine, address string) error {
	sent := m.Vector()
	m.must(peer.Learn(sent))
	err := m.Verify(address, sent, Report{Node: peer.id, Caller: "home", Vector: peer.Vector()})
	if err == nil {
		m.must(m.Learn(peer.Vector()))
	}
	return err
}

func (m *machine) expect(peer *machine, address string, want error) {
	m.t.Helper()
	if err := m.dial(peer, address); !errors.Is(err, want) {
		m.t.Fatalf("node %d greets node %d from %s: got %v, want %v", m.id, peer.id, address, err, want)
	}
}

func TestSnapshotsAreDetected(t *testing.T) {
	for name, later := range map[string]func(*machine){
		"of a running node": (*machine).advance,
		"before a restart":  func(m *machine) { m.restart(); m.advance() },
		"before more restarts than a history holds": func(m *machine) {
			for range 2 * maxRuns {
				m.restart()
				m.advance()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			all := machines(t, 3)
			a, b, c := all[0], all[1], all[2]
			snapshot := c.file.data
			later(c)
			c.expect(b, "home", nil)
			a.expect(b, "home", nil) // a has c's generations only second-hand.
			for _, old := range [][]byte{snapshot, nil} {
				c.restore(old)
				c.expect(a, "home", ErrRolledBack)
				c.expect(a, "elsewhere", ErrCopy)
				b.expect(c, "home", ErrStalePeer)
				a.expect(b, "home", nil)
			}
		})
	}
}

func TestACurrentDirectoryMoves(t *testing.T) {
	all := machines(t, 2)
	all[0].expect(all[1], "home", nil)
	all[0].restart()
	all[0].expect(all[1], "elsewhere", nil)
}

func TestALatePeerFindsItsLogOverwritten(t *testing.T) {
	all := machines(t, 3)
	lagging, witness, restored := all[0], all[1], all[2]
	snapshot := restored.file.data
	restored.advance()
	restored.expect(witness, "home", nil)
	restored.restore(snapshot)
	restored.expect(lagging, "home", nil) // No running node can detect the rollback.
	restored.advance()
	restored.expect(lagging, "home", nil)
	for _, m := range []*machine{lagging, restored} {
		witness.expect(m, "home", ErrOverwritten)
		m.expect(witness, "home", ErrStalePeer)
	}
	lagging.expect(restored, "home", nil)
}

func TestOriginalIgnoresACopyThatHasRun(t *testing.T) {
	all := machines(t, 2)
	original, peer := all[0], all[1]
	copied := &machine{t: t, id: original.id, file: &memoryFile{data: original.file.data}, now: original.now}
	copied.restart()
	original.advance()
	original.expect(peer, "home", nil)
	copied.advance()
	copied.expect(peer, "elsewhere", ErrCopy)
	original.expect(peer, "home", nil)
	peer.expect(original, "home", nil)
}

// Crashes lose what was not flushed, and disks fill up. Neither may look like a rollback.
func TestHealthyNodesAreNeverRefused(t *testing.T) {
	for seed := range uint64(50) {
		r, all := rand.New(rand.NewPCG(seed, 0)), machines(t, 4)
		for range 600 {
			m, peer := all[r.IntN(len(all))], all[r.IntN(len(all))]
			switch roll := r.IntN(10); {
			case roll < 2:
				m.restart()
			case roll < 5:
				m.advance()
			case roll == 5:
				m.file.full = true
				if m.Advance(*m.now) == nil {
					t.Fatal("a generation is not stored, and yet counts")
				}
				m.file.full = false
			case roll == 6:
				*m.now = m.now.Add(-time.Hour)
			case m != peer:
				m.expect(peer, "home", nil)
			}
		}
	}
}

func TestSurvivorsOfARecoveryAcceptEachOther(t *testing.T) {
	all := machines(t, 2)
	restored, witness := all[0], all[1]
	snapshot := restored.file.data
	restored.restart()
	restored.advance()
	restored.expect(witness, "home", nil)
	restored.restore(snapshot)
	restored.must(restored.Fence(restored.dial(witness, "home")))
	restored.must(Reconcile([]File{restored.file, witness.file}))
	if reason, err := Fenced(restored.file); reason != nil || err != nil {
		t.Fatalf("the fence is still %v, %v", reason, err)
	}
	restored.restart()
	witness.restart()
	restored.expect(witness, "home", nil)
	witness.expect(restored, "home", nil)
}

func TestAFenceOutlivesTheProcess(t *testing.T) {
	dir := t.TempDir()
	tracker, err := Open(1, In(dir))
	if err != nil {
		t.Fatal(err)
	}
	for _, reason := range []error{ErrCopy, ErrRolledBack, ErrCopy, ErrOverwritten} {
		if err := tracker.Fence(reason); err != nil {
			t.Fatal(err)
		}
	}
	if reason, err := Fenced(In(dir)); err != nil || !errors.Is(reason, ErrRolledBack) {
		t.Fatalf("the fence is %v, %v", reason, err)
	}
	if err := Unfence(In(dir)); err != nil {
		t.Fatal(err)
	}
	if reason, err := Fenced(In(dir)); err != nil || reason != nil {
		t.Fatalf("the fence is still %v, %v", reason, err)
	}
}

func TestFileFormat(t *testing.T) {
	stored, err := os.ReadFile("testdata/format1.json")
	if err != nil {
		t.Fatal(err)
	}
	tracker, err := Open(1, &memoryFile{data: stored})
	if err != nil || tracker.Vector()[2].last() != (Run{Number: 3, Began: 1700000000000000, Count: 41}) {
		t.Fatalf("format 1 gives %v, %v", tracker, err)
	}
	for _, change := range [][3]string{{":41", ":42", "damaged"}, {`"format":1`, `"format":2`, "format 2"}, {"{", "", "damaged"}} {
		data := bytes.Replace(stored, []byte(change[0]), []byte(change[1]), 1)
		if _, err := Open(1, &memoryFile{data: data}); err == nil || !strings.Contains(err.Error(), change[2]) {
			t.Errorf("%s opens with %v", data, err)
		}
	}
}
