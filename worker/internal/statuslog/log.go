// Package statuslog keeps the status of a worker's replicas, and the sequence number at which each part last changed.
// It can therefore send any gateway only the changes, without keeping state per gateway.
package statuslog

import (
	"cmp"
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
	removals removals
	unions   unions
	metadata *metastore.MetaSnapshot // that the labels come from
}

type entry struct {
	Replica
	label               label
	labelled            bool   // label is that of Log.metadata
	changed, progressed uint64 // sequence numbers
}

// label is a table's description in the metadata.
type label struct {
	name               string
	retired, oneTablet bool
}

// New returns an empty log of a new epoch.
func New() *Log {
	return &Log{
		turn: make(chan struct{}, 1), now: flightproto.StatusVersion{Epoch: rand.Uint64() | 1},
		unions: unions{}, metadata: &metastore.MetaSnapshot{},
	}
}

// Changes reads the source and returns the changes after a version. In the worker's status it sets only Tablets. It
// omits the sketches unless sketches is set. A cancelled call keeps the progress that it has made.
func (l *Log) Changes(ctx context.Context, from Source, request flightproto.StatusRequest, sketches bool) (*flightproto.StatusChanges, error) {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if err := l.update(ctx, from); err != nil {
		return nil, err
	}
	since := request.Since
	out := &flightproto.StatusChanges{Version: l.now, Whole: since.Epoch != l.now.Epoch || since.Sequence > l.now.Sequence}
	out.Worker.Tablets = []flightproto.TabletStatus{}
	if out.Whole {
		since.Sequence = 0
	} else if removed, complete := l.removals.after(since.Sequence); complete && request.Removals {
		out.Removed = removed
	} else if len(removed) > 0 || !complete {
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
	l.follow(from.Metadata)
	replicas := from.Replicas()
	l.align(replicas)
	next := new(Replica)
	for i, e := range l.entries {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		now, table := &replicas[i], e.label
		if !e.labelled {
			table, e.labelled = labelOf(l.metadata, e.Table), true
		}
		if e.Leader != now.Leader || e.Applied != now.Applied {
			e.Leader, e.Applied, e.progressed = now.Leader, now.Applied, l.now.Sequence
		}
		if e.Findings != now.Findings {
			e.Findings, e.changed = now.Findings, l.now.Sequence
		}
		*next = e.Replica
		relabelled := e.label != table || e.Failure != now.Failure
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
		// Sketches take a kilobyte per column here and on each gateway. Those that were sent once must stay current.
		if table.oneTablet && l.unions[e.Table] == nil {
			next.Sketches = nil
		} else {
			l.unions.replace(e.Table, e.Sketches, next.Sketches, l.now.Sequence)
		}
		e.Replica, e.label = *next, table
	}
	l.unions.rebuild(l.entries, l.now.Sequence)
	return nil
}

// align gives each replica an entry at its own position, and drops the other entries.
func (l *Log) align(replicas []consensus.TabletStatus) {
	if slices.EqualFunc(l.entries, replicas, func(e *entry, r consensus.TabletStatus) bool { return e.Tablet == r.Tablet && e.Table == r.Table }) {
		return
	}
	old := l.entries
	drop := func() {
		l.removals.add(old[0].Tablet, l.now.Sequence)
		l.unions.invalidate(old[0].Table)
		old = old[1:]
	}
	l.entries = make([]*entry, len(replicas))
	for i, r := range replicas {
		for len(old) > 0 && (old[0].Tablet < r.Tablet || old[0].Tablet == r.Tablet && old[0].Table != r.Table) {
			drop()
		}
		if len(old) > 0 && old[0].Tablet == r.Tablet {
			l.entries[i], old = old[0], old[1:]
			continue
		}
		l.entries[i] = &entry{changed: l.now.Sequence}
		l.entries[i].Tablet, l.entries[i].Table = r.Tablet, r.Table
	}
	for len(old) > 0 {
		drop()
	}
}

// follow invalidates the labels of the tables that differ in other metadata.
func (l *Log) follow(metadata *metastore.MetaSnapshot) {
	changed := map[catalog.TableID]bool{}
	for before, after := range metastore.ChangedTables(l.metadata, metadata) {
		changed[cmp.Or(before, after).ID] = true
	}
	l.metadata = metadata
	if len(changed) > 0 {
		for _, e := range l.entries {
			e.labelled = e.labelled && !changed[e.Table]
		}
	}
}

func labelOf(metadata *metastore.MetaSnapshot, id catalog.TableID) label {
	if table, ok := metadata.Table(id); ok {
		return label{name: table.QualifiedName(), oneTablet: len(table.Tablets) == 1}
	}
	r, retired := metadata.RetiredByID(id)
	return label{retired: retired, oneTablet: retired && len(r.Table.Tablets) == 1}
}
