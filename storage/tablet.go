package storage

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/fixednumeric"
	"skein/internal/types/widening"
	"skein/storage/internal/kv"
)

// Tablet is one replica of one tablet. Apply, InstallSnapshot and
// PrepareSnapshot are called in log order by one goroutine at a time; everything
// else is safe for concurrent use.
type Tablet struct {
	store *Store
	id    catalog.TabletID
	table atomic.Pointer[catalog.Table]

	// applyMu guards state, and serializes Apply, switchSegments and InstallSnapshot. It does not guard views.
	applyMu sync.Mutex
	state   *tabletState

	views     views
	expiry    expiry
	compactor compactor
	cooler    cooler
	indexer   indexer
	sketches  sketches
	paths     pathSample
	broken    atomic.Pointer[error]
	retiredAt atomic.Uint64               // see NoteRetired
	onDamage  atomic.Pointer[func(error)] // see ObserveDamage
}

// InDoubt is a transaction that is prepared and undecided.
type InDoubt struct {
	Txn      string
	Primary  catalog.TabletID // the tablet whose log decides the outcome
	Segments uint32           // the value for Commit.Segments
	Floor    uint64           // the commit timestamp will exceed it; 0 if unknown
	Deletes  uint32           // the value for Commit.Deletes
}

// StagedTxn is a transaction that has staged data and is not prepared.
type StagedTxn struct {
	Txn      string
	Segments int
	Deletes  int // lists of rows to delete, a Truncate included
	Bytes    uint64
	Index    uint64 // approximate log index of its first command; may differ between replicas
}

func newTablet(s *Store, table *catalog.Table, id catalog.TabletID) (*Tablet, error) {
	sp, err := s.db.OpenSpace(kv.TabletSpace, uint64(id))
	if err != nil {
		return nil, err
	}
	t := &Tablet{store: s, id: id}
	t.expiry.store, t.compactor.tablet, t.compactor.sorter.tablet, t.indexer.tablet = s, t, t, t
	t.cooler.tablet, t.cooler.turn, t.cooler.returned = t, make(chan struct{}, 1), map[uint64]uint64{}
	t.table.Store(table)
	t.expiry.wrote()
	t.state, err = t.load(sp)
	if err != nil {
		return nil, err
	}
	if err := t.state.deleteOrphans(s.db); err != nil {
		return nil, err
	}
	t.restoreSketches()
	t.publish()
	return t, nil
}

// ID is the tablet's id.
func (t *Tablet) ID() catalog.TabletID { return t.id }

// Table returns the descriptor from OpenTablet or the last SetTable.
func (t *Tablet) Table() *catalog.Table { return t.table.Load() }

// SetTable switches to another version of the table: columns may have been
// added, dropped, renamed or moved. Columns keep their type, except that it may
// be widened, and a decimal may become a numeric. The primary key keeps its columns.
func (t *Tablet) SetTable(table *catalog.Table) error {
	old := t.Table()
	same := table.ID == old.ID && len(table.PrimaryKey) == len(old.PrimaryKey)
	for i := 0; same && i < len(old.PrimaryKey); i++ {
		same = table.ColumnID(table.PrimaryKey[i]) == old.ColumnID(old.PrimaryKey[i])
	}
	for i := 0; same && i < len(table.Columns); i++ {
		if was := old.ColumnByID(table.ColumnID(i)); was >= 0 {
			now, before := table.Columns[i].Type, old.Columns[was].Type
			same = arrow.TypeEqual(now, before) || widening.Widens(now, before) || fixednumeric.Replaces(now, before)
		}
	}
	if !same {
		return fmt.Errorf("tablet %d of %s cannot take the columns of %s", t.id, old.QualifiedName(), table.QualifiedName())
	}
	if t.table.Store(table); table.Version != old.Version && len(table.Indexes)+len(old.Indexes) > 0 {
		t.store.scheduleCompaction(t.id)
		t.indexer.wake()
	} else if !slices.Equal(table.SortKey, old.SortKey) {
		t.store.scheduleCompaction(t.id)
	}
	return nil
}

// Applied is the index of the last log entry whose effect is here.
func (t *Tablet) Applied() uint64 { return t.views.current().applied }

// Rows is how many rows are committed and not deleted, at whatever timestamp.
func (t *Tablet) Rows() uint64 { return t.views.current().rows }

// Bytes estimates the encoded size of the manifest's segments, without history segments.
func (t *Tablet) Bytes() uint64 {
	v := t.views.current()
	n := v.idMapBytes()
	for _, s := range v.manifest {
		n += uint64(s.Meta.HeaderBytes + s.Meta.ChunkBytes)
	}
	return n
}

// LastTimestamp returns the greatest applied commit timestamp, or 0.
func (t *Tablet) LastTimestamp() uint64 { return t.views.current().lastTS }

// InDoubt lists the transactions that are prepared and undecided, ordered by id.
func (t *Tablet) InDoubt() []InDoubt { return slices.Clone(t.views.current().prepared) }

// Prepared reports whether InDoubt lists a transaction.
func (t *Tablet) Prepared(txn string) bool {
	return slices.ContainsFunc(t.views.current().prepared, func(p InDoubt) bool { return p.Txn == txn })
}

// Changed returns a channel that is closed at the next change of the tablet, such as the end of a transaction.
func (t *Tablet) Changed() <-chan struct{} { return t.views.current().replaced }

// Staged lists the transactions that have staged data and are not prepared,
// ordered by id. It waits for a running Apply.
func (t *Tablet) Staged() []StagedTxn {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	var out []StagedTxn
	for _, tx := range t.state.replicated.txns {
		if tx.prepared {
			continue
		}
		info := StagedTxn{Txn: tx.id, Segments: len(tx.segments), Deletes: len(tx.deletes), Index: ^uint64(0)}
		for _, d := range tx.deletes {
			info.Bytes += 8 * d.rows.GetCardinality()
			info.Index = min(info.Index, d.index)
		}
		for _, s := range tx.segments {
			info.Bytes += s.bytes
			info.Index = min(info.Index, s.index)
		}
		out = append(out, info)
	}
	slices.SortFunc(out, func(a, b StagedTxn) int { return strings.Compare(a.Txn, b.Txn) })
	return out
}

// fail stops the tablet, because its memory and disk may no longer agree. The first error is kept.
func (t *Tablet) fail(err error) error {
	t.broken.CompareAndSwap(nil, &err)
	return err
}

// Err returns why the tablet has stopped, or nil while it works.
func (t *Tablet) Err() error {
	if p := t.broken.Load(); p != nil {
		return *p
	}
	return nil
}

func (t *Tablet) close() {
	t.indexer.mu.Lock() // No step may write to the space after it is dropped.
	defer t.indexer.mu.Unlock()
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	_ = t.fail(kv.ErrClosed)
	t.store.cache.DropInstance(t.state.local.instance)
}

// publish makes the current state visible to new readers. The caller holds applyMu, unless the tablet is not shared
// yet.
func (t *Tablet) publish() {
	rs, ls := &t.state.replicated, &t.state.local
	v := &view{
		applied: rs.counters.applied, rows: rs.rows, lastTS: rs.counters.lastTS, nextRow: rs.counters.nextRow, confinement: rs.confinement,
		hold: rs.counters.holdCounters, seal: rs.counters.sealCounters, unfinished: len(rs.txns), commits: len(rs.commits), backupMarks: rs.backupMarks,
		spans: rs.spans,

		space: ls.space, instance: ls.instance, runs: ls.runs,
		manifest: ls.manifest, keys: ls.keys, history: ls.history, horizon: ls.horizon, installed: ls.installed,
	}
	for _, tx := range rs.txns {
		if tx.prepared {
			v.prepared = append(v.prepared, InDoubt{tx.id, tx.primary, tx.preparedSegments, tx.floor, tx.lists()})
		}
	}
	slices.SortFunc(v.prepared, func(a, b InDoubt) int { return strings.Compare(a.Txn, b.Txn) })
	for _, p := range v.prepared {
		v.writeSets = append(v.writeSets, rs.txns[p.Txn].writeSet())
	}
	assertNextView(t, v)
	t.views.publish(v)
}
