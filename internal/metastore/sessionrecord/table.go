// Package sessionrecord is the meta group's table of Flight clients: which gateway serves each, and whether its
// session there has state. The table and its requests are behind compat.SessionTokens.
package sessionrecord

import (
	"container/list"
	"encoding/json"
)

// Kind is the kind of the table's records in the journal.
const Kind = 'S'

// The bounds are part of the replicated state, so a change needs a gate.
const (
	maxStateful  = 65536
	maxStateless = 8192
)

// The wire names of the requests.
const (
	CmdPut  = "put_session"  // Put -> Record, the current one
	CallGet = "get_sessions" // Get -> []Record, in the order of the keys
)

// State says what a client would lose with its session.
type State struct {
	// Objects stands for settings, temporary tables, advisory locks, cursors and the statements of PREPARE.
	Objects     bool `json:"objects,omitempty"`
	Transaction bool `json:"transaction,omitempty"`
}

// Any reports whether there is something to lose.
func (s State) Any() bool { return s.Objects || s.Transaction }

// Union returns what either State has.
func (s State) Union(other State) State {
	return State{Objects: s.Objects || other.Objects, Transaction: s.Transaction || other.Transaction}
}

// Covers reports whether s has all that another State has.
func (s State) Covers(other State) bool { return s.Union(other) == s }

// Record describes one client. The zero Record stands for none.
type Record struct {
	Key     string `json:"key"`     // hashes of the user and of the token, with UserSeparator
	Version uint64 `json:"version"` // counts the table's writes
	Gateway string `json:"gateway"` // the process that serves the client
	State
	// Busy says that the state changes too often to record, so State is only an upper bound.
	Busy bool `json:"busy,omitempty"`
	// StaleMarks says that the mark in the client's token may be out of date.
	StaleMarks bool `json:"stale_marks,omitempty"`
}

// Put replaces a record if that still has the Version. A repeated or delayed Put therefore does nothing.
type Put struct{ Record }

func (Put) Command() string { return CmdPut }

// Get reads records.
type Get struct {
	Keys []string `json:"keys"`
}

func (Get) Command() string { return CallGet }

// Journal stores the records.
type Journal interface {
	Write(kind byte, number uint64, value any)
	Erase(kind byte, number uint64)
}

// Table holds the records that were written last. It is not safe for concurrent use.
type Table struct {
	journal Journal
	byKey   map[string]*list.Element
	// Each kind has its own bound, so that clients without state evict no others.
	stateful, stateless userQueues
	version             uint64
}

// NewTable returns an empty Table.
func NewTable(j Journal) *Table { return &Table{journal: j, byKey: map[string]*list.Element{}} }

// Load restores a stored record. Records must be loaded in the order of their numbers.
func (t *Table) Load(value []byte) error {
	var r Record
	if err := json.Unmarshal(value, &r); err != nil {
		return err
	}
	t.add(r)
	return nil
}

// Find returns the record of a key.
func (t *Table) Find(key string) Record {
	if e := t.byKey[key]; e != nil {
		return e.Value.(Record)
	}
	return Record{}
}

// Put applies the command.
func (t *Table) Put(p *Put) {
	r, old := p.Record, t.Find(p.Key)
	if r.Version != old.Version {
		return
	}
	if old.Version != 0 {
		t.remove(old)
	}
	r.Version = t.version + 1
	t.add(r)
	t.journal.Write(Kind, r.Version, r)
	if records, limit := t.queuesOf(r); records.total > limit {
		t.remove(records.victim())
	}
}

func (t *Table) queuesOf(r Record) (_ *userQueues, limit int) {
	if r.Any() {
		return &t.stateful, maxStateful
	}
	return &t.stateless, maxStateless
}

func (t *Table) add(r Record) {
	records, _ := t.queuesOf(r)
	t.byKey[r.Key], t.version = records.push(r), r.Version
}

func (t *Table) remove(r Record) {
	records, _ := t.queuesOf(r)
	records.remove(t.byKey[r.Key])
	delete(t.byKey, r.Key)
	t.journal.Erase(Kind, r.Version)
}
