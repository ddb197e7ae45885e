package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"

	"skein/cmd/skein/internal/pgsource"
	"skein/sqlstate"
)

const (
	// pendingBytes bounds the changes that the mirror may have left to apply when it is verified.
	pendingBytes = 512 << 20
	// verifyAttempts bounds the consecutive attempts that compare no table.
	verifyAttempts = 5
)

// verifier compares a snapshot of PostgreSQL with an earlier snapshot of Skein plus the transactions between them. It
// reads those transactions from a copy of the slot, so the mirror neither pauses nor needs to run.
type verifier struct {
	*session
	only  selection // the tables to compare, or none for all
	print func(line string)
	// equal has the outcomes so far, and reasons says why the other tables have none. Both are indexed by name.
	equal   map[string]bool
	reasons map[string]string
}

// Verify prints a line for each table, and one for each range of keys that differs. It fails unless all tables are equal.
func Verify(ctx context.Context, o Options, print func(line string)) error {
	m, err := newMirror(o)
	if err != nil {
		return err
	}
	m.primaryAmongSeveral()
	v := &verifier{print: print, equal: map[string]bool{}}
	v.only.Tables, err = parseNames("--tables", o.Tables, 2)
	if err != nil {
		return err
	}
	for attempts := 1; ; attempts++ {
		before := len(v.equal)
		err := m.connect(ctx, v.attempt)
		if len(v.equal) > before {
			attempts = 0
		}
		if err != nil && (!retryable(err, v.session != nil) || attempts == verifyAttempts) {
			return err
		}
		if err == nil && (len(v.reasons) == 0 || attempts == verifyAttempts) {
			break
		}
		if err := pgsource.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(v.reasons)) {
		print(name + ": not compared: " + v.reasons[name])
	}
	total := len(v.equal) + len(v.reasons)
	maps.DeleteFunc(v.equal, func(_ string, equal bool) bool { return equal })
	if len(v.equal) > 0 {
		return sqlstate.New(sqlstate.DataCorrupted, "%d of %d tables differ", len(v.equal), total).WithHint("Run the mirror once with --recopy.")
	}
	if len(v.reasons) > 0 {
		return sqlstate.New(sqlstate.ObjectNotInState, "%d of %d tables were not compared", len(v.reasons), total).WithHint("Verify again when skein.mirrors shows them as following.")
	}
	return nil
}

func (v *verifier) attempt(ctx context.Context, s *session) error {
	v.session, v.reasons = s, map[string]string{}
	// The slot is copied first, so that it is not ahead of Skein's snapshot.
	stream, err := v.copySlot(ctx)
	if stream != nil {
		defer stream.Close()
	}
	if err != nil {
		return err
	}
	v.target.open = true
	origin := v.target.state.Origin
	if err := cmp.Or(v.target.OverrideDefaults(ctx), v.target.setNumericRules(ctx)); err != nil {
		return err
	}
	if err := cmp.Or(v.target.exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ"), v.target.read(ctx, "")); err != nil {
		return err
	}
	if v.target.state.Origin != origin {
		return fmt.Errorf("the mirror was copied just now: %w", errRestart)
	}
	entries, err := v.remaining()
	if err != nil || len(entries) == 0 {
		return err
	}
	return pgsource.WithSnapshot(ctx, v.config, nil, func(ctx context.Context, snapshot *pgsource.Snapshot) error {
		entries, err := v.comparable(ctx, snapshot, entries, stream != nil)
		if err != nil {
			return err
		}
		pending := newDecoder(v.source.charset, entries)
		if stream != nil {
			if err := v.readPending(ctx, snapshot, stream, pending); err != nil {
				return err
			}
		}
		for _, e := range entries {
			if v.reasons[e.String()] != "" {
				continue
			}
			relations := pending.relations[e.OID]
			changes := relations[slices.IndexFunc(relations, func(r *relation) bool { return r.entry == e })].changes
			equal, lines, err := v.compare(ctx, snapshot, changes)
			if err != nil && (ctx.Err() != nil || transient(err) || lostSnapshot(err) != nil) {
				return err
			} else if err != nil {
				v.reasons[e.String()] = err.Error()
				continue
			}
			v.equal[e.String()] = equal
			for _, line := range lines {
				v.print(line)
			}
		}
		return nil
	})
}

// copySlot returns nil for a mirror that has no stream to follow.
func (v *verifier) copySlot(ctx context.Context) (*pgsource.Stream, error) {
	state := &v.target.state
	if err := v.target.read(ctx, ""); err != nil {
		return nil, err
	}
	if state.ID == "" {
		return nil, v.unknown()
	}
	found, err := v.usePublication(ctx, state.Selection)
	if err != nil || state.position == 0 {
		return nil, err
	}
	if !found.slot || found.lost || !found.publication {
		v.warnf("the mirror has lost its slot or publication, so its tables are compared with PostgreSQL's present rows")
		return nil, nil
	}
	stream, err := v.source.Replicate(ctx, v.source.slot)
	if err == nil {
		_, err = v.identify(stream)
	}
	if err == nil {
		err = stream.UseCopy(ctx)
	}
	return stream, err
}

// remaining returns the tables that are still to be compared, and can be.
func (v *verifier) remaining() (entries []*entry, _ error) {
	state := &v.target.state
	selects := func(pattern string, e *entry) bool {
		return pattern == e.Pattern || pattern == e.String() || pattern == wildcardOf(e.Source.Schema)
	}
	for _, pattern := range v.only.Tables {
		if !slices.Contains(state.Selection.Tables, pattern) && !slices.ContainsFunc(state.entries, func(e *entry) bool { return selects(pattern, e) }) {
			return nil, sqlstate.New(sqlstate.UndefinedTable, "mirror %s has no table %s", v.Name, pattern).WithHint("Omit --tables to compare all tables.")
		}
	}
	for _, e := range state.entries {
		_, done := v.equal[e.String()]
		switch {
		case done || len(v.only.Tables) > 0 && !slices.ContainsFunc(v.only.Tables, func(pattern string) bool { return selects(pattern, e) }):
		case e.State == following || e.State == copied:
			entries = append(entries, e)
		case e.State == skipped:
			v.warnf("%s is not mirrored: %s", e, e.Detail)
		default:
			v.reasons[e.String()] = fmt.Sprintf("its state is %s. %s", e.State, e.Detail)
		}
	}
	return entries, nil
}

// comparable returns the tables whose columns in the snapshot are those in Skein, with the snapshot's definitions.
func (v *verifier) comparable(ctx context.Context, snapshot *pgsource.Snapshot, entries []*entry, streamed bool) ([]*entry, error) {
	tables, err := v.source.on(snapshot.Conn).describe(ctx, entries)
	return slices.DeleteFunc(entries, func(e *entry) bool {
		t, problem := tables[e.OID], errors.New("its definition has changed in PostgreSQL, and the mirror has not followed yet")
		if t != nil && v.prepare(e, t) == nil && (!streamed || t.reconcile(e.Table, v.target.state.position, noEnd) == nil) {
			for i := range min(len(t.Columns), len(e.Table.Columns)) {
				if t.Columns[i].Target.Enum && e.Table.Columns[i].Target.Enum {
					t.Columns[i].Target = e.Table.Columns[i].Target
				}
			}
			if t.sameColumns(e.Table) {
				e.Table = t
				return false
			}
		}
		v.reasons[e.String()] = problem.Error()
		return true
	}), err
}

// readPending collects the transactions that are in PostgreSQL's snapshot but not in Skein's.
func (v *verifier) readPending(ctx context.Context, snapshot *pgsource.Snapshot, stream *pgsource.Stream, pending *decoder) error {
	defer stream.Close()
	visible, err := snapshot.Visibility(ctx)
	if err != nil {
		return err
	}
	end, err := v.source.writeMessage(ctx)
	if err != nil {
		return err
	}
	at := v.source.newCursor(v.target.state.position, commit{})
	if err := stream.Start(ctx, v.source.publication, at.received); err != nil {
		return err
	}
	for _, relations := range pending.relations {
		for _, r := range relations {
			r.changes.readBackBytes = minReadBackBytes
		}
	}
	err = at.readUntil(stream, end, func(message pglogrepl.Message) error {
		if message.Type() != pglogrepl.MessageTypeRelation && !visible.Sees(at.open.XID) {
			return nil
		}
		err := pending.decode(ctx, message, at.open.LSN, func(*entry) error { return nil })
		if problems, ok := err.(tableErrors); ok {
			for _, e := range v.target.state.where(func(e *entry) bool { return problems[e.ID] != nil }) {
				v.reasons[e.String()] = problems[e.ID].Error()
			}
		} else if err != nil {
			return err
		}
		if pending.bytes > pendingBytes {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "the mirror is too far behind to be verified").WithHint("Run it until it has caught up.")
		}
		return nil
	})
	if err == nil {
		v.logf("comparing at position %s, with %d changes that the mirror had yet to apply", visible.Flushed, pending.count)
	}
	return err
}
