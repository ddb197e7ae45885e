// Package statuslog keeps the status of a worker's replicas, and the sequence number at which each part last changed.
// It can therefore send any gateway only the changes, without keeping state per gateway.
package statuslog

import (
	"context"
	"math/rand/v2"
	"reflect"
	"slices"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/internal/base/hll"
	"skein/internal/metastore"
	"skein/storage"
)

// Replica is the description of one replica. Its slices and maps are replaced, never modified.
type Replica struct {
	flightproto.TabletStatus
	Sketches map[int]*hll.Sketch // by column id
	Revision storage.Revision    // that the description was made from; the zero value for none
	RunsOf   Extent              // that the key ranges of the columns were made from; the zero value for none
}

// Extent is a tablet's size at some time. EndRow grows with each row that is written.
type Extent struct{ TableVersion, Rows, EndRow uint64 }

// changedShare is the part of a tablet's rows whose change calls for new key ranges. Finding them reads blocks of each
// column, which is too much for every status of a tablet under small writes. Stale ranges only make a plan slower.
const changedShare = 128

// Resembles reports whether a tablet has changed little between e and a later time.
func (e Extent) Resembles(later Extent) bool {
	few := e.Rows / changedShare
	return few > 0 && e.TableVersion == later.TableVersion && later.EndRow-e.EndRow <= few && later.Rows+few >= e.Rows
}

// Source is the worker's current state.
type Source struct {
	Metadata *metastore.MetaSnapshot
	Replicas func() []consensus.TabletStatus // ascending by id
	// Describe brings the sizes and statistics of a replica up to date. It returns false if it has changed nothing.
	Describe func(*Replica) bool
}

// Log is safe for concurrent use.
type Log struct {
	turn chan struct{} // a lock that guards the fields below

	now      flightproto.StatusVersion
	entries  []*entry // ascending by id
	removed  uint64   // when a replica last left
	unions   unions
	metadata uint64 // the version that labels come from
	labels   map[catalog.TableID]label
}

type entry struct {
	Replica
	retired             bool
	changed, progressed uint64 // sequence numbers
}

// label is a table's description in the metadata.
type label struct {
	name    string
	retired bool
}

// New returns an empty log of a new epoch.
func New() *Log {
	return &Log{
		turn: make(chan struct{}, 1), now: flightproto.StatusVersion{Epoch: rand.Uint64() | 1},
		unions: unions{}, labels: map[catalog.TableID]label{},
	}
}

// Changes reads the source and returns the changes after a version. In the worker's status it sets only Tablets. It
// omits the sketches unless sketches is set. A cancelled call keeps the progress that it has made.
func (l *Log) Changes(ctx context.Context, from Source, since flightproto.StatusVersion, sketches bool) (*flightproto.StatusChanges, error) {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if err := l.update(ctx, from); err != nil {
		return nil, err
	}
	out := &flightproto.StatusChanges{Version: l.now, Whole: since.Epoch != l.now.Epoch || since.Sequence > l.now.Sequence}
	if out.Worker.Tablets = []flightproto.TabletStatus{}; out.Whole {
		since.Sequence = 0
	} else if l.removed > since.Sequence {
		out.Present = make([]catalog.TabletID, 0, len(l.entries))
	}
	for _, e := range l.entries {
		if out.Present != nil {
			out.Present = append(out.Present, e.Tablet)
		}
		if e.changed > since.Sequence {
			out.Worker.Tablets = append(out.Worker.Tablets, e.TabletStatus)
		} else if e.progressed > since.Sequence {
			out.Progress = append(out.Progress, [3]uint64{uint64(e.Tablet), e.Applied, uint64(e.Leader)})
		}
	}
	var err error
	if sketches {
		out.Sketches, err = l.unions.after(since.Sequence)
	}
	return out, err
}

func (l *Log) update(ctx context.Context, from Source) error {
	l.now.Sequence++
	if l.metadata != from.Metadata.Version {
		l.metadata = from.Metadata.Version
		clear(l.labels)
	}
	replicas := from.Replicas()
	l.align(replicas)
	next := new(Replica)
	for i, e := range l.entries {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		now, table := &replicas[i], l.label(from.Metadata, e.Table)
		if e.Leader != now.Leader || e.Applied != now.Applied {
			e.Leader, e.Applied, e.progressed = now.Leader, now.Applied, l.now.Sequence
		}
		*next = e.Replica
		relabelled := e.Name != table.name || e.retired != table.retired || e.Failure != now.Failure
		if relabelled {
			next.Name, next.Failure, next.Revision = table.name, now.Failure, storage.Revision{}
		}
		if !from.Describe(next) && !relabelled {
			continue
		}
		if table.retired { // Nothing is planned with its statistics.
			next.Columns, next.Sketches = nil, nil
		}
		if !reflect.DeepEqual(&next.TabletStatus, &e.TabletStatus) {
			e.changed = l.now.Sequence
		}
		l.unions.replace(e.Table, e.Sketches, next.Sketches, l.now.Sequence)
		e.Replica, e.retired = *next, table.retired
	}
	l.unions.rebuild(l.entries, l.now.Sequence)
	return nil
}

// align gives each replica an entry at its own position, and drops the other entries.
func (l *Log) align(replicas []consensus.TabletStatus) {
	if slices.EqualFunc(l.entries, replicas, func(e *entry, r consensus.TabletStatus) bool { return e.Tablet == r.Tablet && e.Table == r.Table }) {
		return
	}
	old := make(map[catalog.TabletID]*entry, len(l.entries))
	for _, e := range l.entries {
		old[e.Tablet] = e
	}
	l.entries = make([]*entry, len(replicas))
	for i, r := range replicas {
		if e := old[r.Tablet]; e != nil && e.Table == r.Table {
			l.entries[i] = e
			delete(old, r.Tablet)
			continue
		}
		l.entries[i] = &entry{changed: l.now.Sequence}
		l.entries[i].Tablet, l.entries[i].Table = r.Tablet, r.Table
	}
	for _, e := range old {
		l.removed = l.now.Sequence
		l.unions.invalidate(e.Table)
	}
}

func (l *Log) label(metadata *metastore.MetaSnapshot, id catalog.TableID) label {
	found, ok := l.labels[id]
	if !ok {
		if table, ok := metadata.Table(id); ok {
			found.name = table.QualifiedName()
		}
		_, found.retired = metadata.RetiredByID(id)
		l.labels[id] = found
	}
	return found
}
