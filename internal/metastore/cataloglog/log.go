// Package cataloglog records the changes of the catalog for the followers of backups, as a part of the meta group's
// state.
//
// Invariant: for a chain that is not lost, the log has every change of archiveproto.Content after both the chain's
// first moment and the log's floor. It finds those changes by comparing the catalog before and after each command, so no
// command needs to report them. Without such a chain it compares and records nothing.
package cataloglog

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"skein/internal/base/retention"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/proto/archiveproto"
)

// The times are in microseconds.
const (
	// life is the greatest age of an entry, and of a chain's last poll.
	life = int64(7 * 24 * time.Hour / time.Microsecond)
	// slack is how far the log reaches behind what a chain has archived, for a second follower that lags the first.
	slack = int64(time.Minute / time.Microsecond)
	// trimBatch bounds the obsolete entries that one command deletes.
	trimBatch = 1024
	// entryOverhead and resetBytes estimate the memory of an entry besides its deltas.
	entryOverhead, resetBytes = 128, 72
)

// The kinds of records. That of an entry is numbered by its timestamp.
var (
	HeadRecord  = journal.Reserve('F')
	EntryRecord = journal.Reserve('C')
)

// Log is the log with its chains. It is not safe for concurrent use.
type Log struct {
	journal *journal.Journal
	catalog func() *metastore.MetaSnapshot

	head    head
	entries []*entry // oldest first
	bytes   int
	// seen is the catalog after the last command, or nil if it was not needed then.
	seen *metastore.MetaSnapshot
}

type head struct {
	// Chains is replaced, never modified.
	Chains []metastore.Chain `json:"chains,omitempty"`
	// Floor is the moment of the last entry that was deleted.
	Floor int64 `json:"floor,omitempty"`
	// Ends has the greatest moments up to which polls have asked, in order.
	Ends []int64 `json:"ends,omitempty"`
}

// entry is the immutable effect of a command.
type entry struct {
	Timestamp uint64 `json:"timestamp"`
	// Redo and Undo are an archiveproto.Delta and its inverse, or both nil. They stay encoded, so that the bound of the
	// log is also that of its memory.
	Redo json.RawMessage `json:"redo,omitempty"`
	Undo json.RawMessage `json:"undo,omitempty"`
	// Resets may include those of earlier commands. See absorbLast.
	Resets []archiveproto.Reset `json:"resets,omitempty"`
}

func (e *entry) moment() int64 { return archiveproto.MomentOf(e.Timestamp) }

func (e *entry) size() int {
	return entryOverhead + len(e.Redo) + len(e.Undo) + resetBytes*len(e.Resets)
}

// New returns an empty log. Successive results of catalog must share the records that have not changed.
func New(j *journal.Journal, catalog func() *metastore.MetaSnapshot) *Log {
	return &Log{journal: j, catalog: catalog}
}

// Load restores a record. Entries must come in key order.
func (l *Log) Load(kind byte, value []byte) error {
	if kind == HeadRecord {
		return json.Unmarshal(value, &l.head)
	}
	e := &entry{}
	if err := json.Unmarshal(value, e); err != nil {
		return err
	}
	l.entries, l.bytes = append(l.entries, e), l.bytes+e.size()
	return nil
}

// Begin must precede each command.
func (l *Log) Begin() {
	if !slices.ContainsFunc(l.head.Chains, func(c metastore.Chain) bool { return c.Lost == "" }) {
		l.seen = nil
	} else if l.seen == nil {
		l.seen = l.catalog()
	}
}

// Finish must follow each command. It logs the command's effect at the journal's timestamp, and reports whether there
// was one. The caller must then give all later commands a higher timestamp. clock is that of the command's proposer.
func (l *Log) Finish(request metastore.Request, clock uint64) (logged bool, err error) {
	defer l.trim()
	before := l.seen
	if before == nil {
		return false, nil
	}
	l.seen = l.catalog()
	if _, unused := request.(*metastore.ReturnValues); unused { // No one has got these values.
		return false, nil
	}
	was, is := archiveproto.ChangedContent(before, l.seen)
	when := archiveproto.Reset{Requested: archiveproto.MomentOf(clock), Committed: archiveproto.MomentOf(l.journal.Now)}
	e := &entry{Timestamp: l.journal.Now, Resets: resetsOf(request, was.Sequences, is.Sequences, when)}
	if redo, changed := archiveproto.Diff(was, is); changed {
		undo, _ := archiveproto.Diff(is, was)
		e.Redo, err = json.Marshal(redo)
		if err == nil {
			e.Undo, err = json.Marshal(undo)
		}
		if err != nil {
			return false, fmt.Errorf("encoding an entry of the catalog log: %w", err)
		}
	} else if len(e.Resets) == 0 {
		return false, nil
	}
	l.absorbLast(e)
	l.entries, l.bytes = append(l.entries, e), l.bytes+e.size()
	l.journal.Write(EntryRecord, e.Timestamp, e)
	return true, nil
}

// absorbLast moves the last entry into a new one, if it has only resets that no poll has covered. A sequence that
// cycles or is set back all the time therefore cannot fill the log.
func (l *Log) absorbLast(e *entry) {
	if len(l.entries) == 0 {
		return
	}
	last := l.entries[len(l.entries)-1]
	served := func(c metastore.Chain) bool { return c.Served >= last.moment() }
	if last.Redo != nil || len(last.Resets) >= maxAbsorbed || slices.ContainsFunc(l.head.Chains, served) {
		return
	}
	e.Resets = archiveproto.LimitResets(slices.Concat(last.Resets, e.Resets))
	l.entries = l.entries[:len(l.entries)-1]
	l.erase(last)
}

// maxAbsorbed bounds the resets that a command writes again.
const maxAbsorbed = 256

func (l *Log) erase(e *entry) {
	l.bytes -= e.size()
	l.journal.Erase(EntryRecord, e.Timestamp)
}

// trim ends the abandoned chains, and deletes the entries that are obsolete or beyond the bounds.
func (l *Log) trim() {
	oldest := archiveproto.MomentOf(l.journal.Now) - life
	l.remove(func(c metastore.Chain) bool { return c.Polled < oldest })
	obsolete := int64(math.MaxInt64)
	for _, c := range l.head.Chains {
		if c.Lost == "" {
			obsolete = min(obsolete, max(c.Began, c.Archived-slack, oldest))
		}
	}
	n := 0
	for ; n < len(l.entries) && (l.bytes > retention.CatalogLogBytes || n < trimBatch && l.entries[n].moment() <= obsolete); n++ {
		l.head.Floor = l.entries[n].moment()
		l.erase(l.entries[n])
	}
	if n == 0 {
		return
	}
	clear(l.entries[:n])
	l.entries = l.entries[n:]
	l.save()
	l.lose(lostTrimmed, func(c metastore.Chain) bool { return c.Served < l.head.Floor })
}

func (l *Log) save() {
	l.journal.Write(HeadRecord, 0, l.head)
	l.journal.Mark(journal.StatusChanged)
}
