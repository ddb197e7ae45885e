package sequence

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"skein/catalog"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/seqfn"
	"skein/internal/metastore"
	"skein/internal/metastore/sequences"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

const (
	// A statement that needs more values allocates growth times as many as it has drawn,
	// up to maxAhead. The rows of VALUES ask one at a time.
	growth   = 3
	maxAhead = 1 << 16
	// returnTimeout bounds the request that returns unused values.
	returnTimeout = 2 * time.Second
)

// source is the seqfn.Source of one statement. It travels in the context, so it has no transaction. It
// resolves names with the settings and the uncommitted definitions that it was given.
type source struct {
	*Allocator
	state *stmtstate.State // a pointer, because Writes is set after Begin

	lock    sync.Mutex
	preview *metastore.Preview
	changes string // the key of preview
	byName  map[string]*use
	uses    map[catalog.SequenceID]*use
	last    *use // of the last nextval
	// positions is the metadata that Position has read since the statement last moved a sequence, or nil.
	positions *metastore.MetaSnapshot
}

// use is a statement's state for one sequence.
type use struct {
	sequence *catalog.Sequence
	// denied has the error for each function that the role may not call.
	denied struct{ next, current, set error }
	ahead  metastore.ValueRange // allocated and not drawn
	drawn  int64
	recent []int64 // the values of the last batch
	// consecutive counts the values that were drawn last and follow each other without a gap. latest is the last of them.
	consecutive, latest int64
}

// newUse checks the role's privileges. Whoever may write a table may draw its identity values.
func newUse(q *metastore.SequenceState, meta *metastore.MetaSnapshot, role string) *use {
	u, access := &use{sequence: &q.Sequence}, meta.AccessOf(role)
	u.denied.next = access.Sequence(q, privilege.Usage|privilege.Update)
	u.denied.current = access.Sequence(q, privilege.Usage|privilege.Select)
	u.denied.set = access.Sequence(q, privilege.Update)
	if t, ok := meta.Table(q.OwnerTable); ok && access.HeldOnAnyColumn(t.ACL)&(privilege.Insert|privilege.Update) != 0 {
		if at := t.ColumnByID(q.OwnerColumn); at >= 0 && t.Columns[at].Identity != "" {
			u.denied.next = nil
		}
	}
	return u
}

// Begin returns the context in which a statement can call the sequence functions. Call
// end when the statement is over. Tx may be nil.
func (a *Allocator) Begin(ctx context.Context, state *stmtstate.State, tx *txn.Transaction) (_ context.Context, end func()) {
	s := &source{Allocator: a, state: state}
	s.preview, s.changes = tx.Preview()
	return seqfn.WithSource(ctx, s), func() { s.end(ctx) }
}

// ShowChanges lets the sequence functions of the statement of ctx see the changes of the catalog that a
// transaction has made since Begin.
func ShowChanges(ctx context.Context, tx *txn.Transaction) {
	if s, ok := seqfn.SourceOf(ctx).(*source); ok {
		s.lock.Lock()
		defer s.lock.Unlock()
		s.preview, s.changes = tx.Preview()
	}
}

// end gives back unused values and stores the last ones in the session.
func (s *source) end(ctx context.Context) {
	s.lock.Lock()
	defer s.lock.Unlock()
	if len(s.uses) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), returnTimeout)
	defer cancel()
	for id, u := range s.uses {
		if u.ahead.Count > 0 { // a failure only leaves a gap
			_ = s.cluster.Meta(ctx, metastore.ReturnValues{ID: id, Unused: u.ahead}, &metastore.TableReply{})
			u.ahead.Count = 0
		}
	}
	if owner, _ := s.sessions.Attach(ctx); owner != nil { // Without a session, currval fails.
		owner.WithDrawn(s.remember)
	}
}

func (s *source) remember(d *session.Drawn) {
	maps.DeleteFunc(d.Values, func(id catalog.SequenceID, _ int64) bool { return !s.exists(id) })
	for id, u := range s.uses {
		if n := len(u.recent); n > 0 {
			d.Values[id] = u.recent[n-1]
		}
	}
	if s.last != nil {
		d.Last = s.last.sequence.ID
	}
}

// exists reports whether a sequence is committed, or is the transaction's own.
func (s *source) exists(id catalog.SequenceID) bool {
	return s.find(id) != nil || s.preview.Position(id) != nil
}

// with calls f under the lock with the state of the named sequence.
func (s *source) with(ctx context.Context, text string, f func(*use) error) error {
	s.lock.Lock()
	defer s.lock.Unlock()
	if u := s.byName[text]; u != nil {
		return f(u)
	}
	name, invalid := bind.NameOf(sqllex.SplitName(text))
	in, err := s.sessions.ScopeWith(ctx, *s.state, s.preview, s.changes)
	if err := cmp.Or(invalid, err); err != nil {
		return err
	}
	q, err := s.compiler.LookupSequence(ctx, in, name.Schema, name.Name)
	if err != nil {
		return err
	}
	if s.uses == nil {
		s.byName, s.uses = map[string]*use{}, map[catalog.SequenceID]*use{}
	}
	if s.uses[q.ID] == nil {
		s.uses[q.ID] = newUse(q, in.Catalog(s.cluster.Current()), in.Role)
		s.byName[text] = s.uses[q.ID]
		if err := s.state.Settings.CheckWrite(); err != nil && q.Temporary == nil {
			s.uses[q.ID].denied.next, s.uses[q.ID].denied.set = err, err
		}
		// A Flight client's BEGIN READ ONLY lets it draw values.
		if s.state.Settings.IsReadOnly() && (s.state.Settings.PostgreSQL || s.state.Settings.DefaultReadOnly) {
			s.uses[q.ID].denied.next, s.uses[q.ID].denied.set = txn.ReadOnlyError(), txn.ReadOnlyError()
		}
	}
	return f(s.uses[q.ID])
}

func (s *source) Next(ctx context.Context, name string, values []int64) error {
	return s.with(ctx, name, func(u *use) (err error) {
		if u.denied.next != nil {
			return u.denied.next
		}
		s.positions = nil
		var filled int
		switch own, least := s.preview.Position(u.sequence.ID), min(growth*u.drawn, maxAhead); {
		case own != nil:
			filled, err = drawOwn(own, values)
		case u.sequence.Cache > 1:
			filled, err = s.drawCached(ctx, u.sequence, least, values)
		default:
			filled, err = s.draw(ctx, u.sequence.ID, &u.ahead, least, values)
		}
		u.noteDrawn(values[:filled]) // The values before a failure can be taken back too.
		if err == nil {
			u.recent, s.last = append(u.recent[:0], values...), u
		}
		return err
	})
}

func (s *source) Current(ctx context.Context, name string, values []int64) error {
	return s.with(ctx, name, func(u *use) error { return cmp.Or(u.denied.current, s.recall(ctx, u, values)) })
}

func (s *source) Last(ctx context.Context, values []int64) error {
	s.lock.Lock()
	defer s.lock.Unlock()
	return s.recall(ctx, s.last, values)
}

// recall fills values with the value drawn last. A nil u stands for the sequence that the
// session used last. Beside a nextval over the same rows, each row gets its own value.
func (s *source) recall(ctx context.Context, u *use, values []int64) (err error) {
	var value int64
	switch {
	case u == nil || len(u.recent) == 0:
		value, err = s.fromSession(ctx, u)
	case len(u.recent) == len(values):
		copy(values, u.recent)
		return nil
	default:
		value = u.recent[len(u.recent)-1]
	}
	for i := range values {
		values[i] = value
	}
	return err
}

func (s *source) fromSession(ctx context.Context, u *use) (value int64, err error) {
	owner, err := s.sessions.Session(ctx)
	if owner != nil {
		err = s.sessions.ConfirmDrawn(ctx)
	}
	if err != nil {
		return 0, err
	}
	what, id, known := "lastval", catalog.SequenceID(0), false
	if u != nil {
		what, id = "currval of sequence "+u.sequence.QualifiedName(), u.sequence.ID
	}
	if owner != nil {
		owner.WithDrawn(func(d *session.Drawn) {
			id = cmp.Or(id, d.Last)
			value, known = d.Values[id]
		})
	}
	if !known || !s.exists(id) {
		return 0, sqlstate.New(sqlstate.ObjectNotInState, "%s is not yet defined in this session", what).
			WithHint("Call nextval first, from a client with a session, or use INSERT ... RETURNING.")
	}
	return value, nil
}

func (s *source) Set(ctx context.Context, name string, value int64, called bool) error {
	return s.with(ctx, name, func(u *use) error {
		if u.denied.set != nil {
			return u.denied.set
		}
		s.positions = nil
		var err error
		if own := s.preview.Position(u.sequence.ID); own != nil {
			err = own.Update(func(q *metastore.SequenceState) *sqlstate.Error { return sequences.Set(q, value, called) })
		} else {
			err = s.set(ctx, u.sequence.ID, value, called)
		}
		if err != nil {
			return err
		}
		u.sequence, u.ahead, u.consecutive = cmp.Or(s.find(u.sequence.ID), u.sequence), metastore.ValueRange{}, 0
		if called {
			u.recent = []int64{value}
		}
		return nil
	})
}

func (s *source) Position(ctx context.Context, name string) (value int64, called bool, err error) {
	err = s.with(ctx, name, func(u *use) (err error) {
		switch own := s.preview.Position(u.sequence.ID); {
		case u.denied.current != nil:
			return u.denied.current
		case own != nil:
			value, called = own.Now()
		case u.ahead.Count > 0: // The statement will give these back.
			value, called = u.ahead.First-u.ahead.Increment, true
		default:
			value, called, err = s.sharedPosition(ctx, u.sequence)
		}
		return err
	})
	return value, called, err
}

// sharedPosition asks the meta group, because positions change without a new metadata version.
func (s *source) sharedPosition(ctx context.Context, of *catalog.Sequence) (value int64, called bool, _ error) {
	if s.positions == nil || stateIn(s.positions, of.ID) == nil {
		snap, err := s.cluster.Fresh(ctx)
		if err != nil {
			return 0, false, err
		}
		s.positions = snap.Meta
	}
	q := stateIn(s.positions, of.ID)
	if q == nil {
		return 0, false, sqlstate.New(sqlstate.UndefinedTable, "another statement has dropped sequence %s", of.QualifiedName())
	}
	return q.Last, q.Called, nil
}

func (s *source) OwnedBy(ctx context.Context, table, column string) (string, error) {
	name, invalid := bind.NameOf(sqllex.SplitName(table))
	s.lock.Lock()
	preview, changes := s.preview, s.changes
	s.lock.Unlock()
	in, err := s.sessions.ScopeWith(ctx, *s.state, preview, changes)
	if err := cmp.Or(invalid, err); err != nil {
		return "", err
	}
	t, err := s.compiler.LookupAny(ctx, in, name.Schema, name.Name)
	if err != nil {
		return "", err
	}
	at := t.Column(column)
	if at < 0 {
		return "", sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", column, t.Name)
	}
	for _, q := range metastore.SequencesOwnedBy(in.Catalog(s.cluster.Current()), t.ID) {
		if q.OwnerColumn == t.ColumnID(at) {
			return q.QualifiedName(), nil
		}
	}
	return "", nil
}
