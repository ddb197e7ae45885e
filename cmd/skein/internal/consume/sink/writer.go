package sink

import (
	"context"
	"fmt"
	"strings"
	"time"

	"skein/cmd/skein/internal/consume/topic"
	"skein/cmd/skein/internal/records"
	"skein/sqlstate"
)

// Writer runs the transactions of a session: Begin, any number of Apply, and Commit.
type Writer struct {
	// GainedPartitions says that the topic had more partitions than the stored offsets.
	GainedPartitions bool

	session    *Session
	ids        identity
	definition definition
	stored     Checkpoint
	// lastMoves has the offsets before which records replay the history of a copied row.
	lastMoves map[int32]int64
	// lastRejects has the offsets up to which records may be listed as rejects already.
	lastRejects map[int32]int64
	// byKey says that the transaction has done more than append.
	byKey bool
	// versioned has the keys whose versions the transaction has written.
	versioned map[records.KeyHash]bool
	// revisions has those of the stored versions that Plan has last read.
	revisions map[records.KeyHash]int64
	// expired is when ExpireMoved has last run.
	expired time.Time
}

func (s *Session) newWriter(ctx context.Context, ids identity, stored Checkpoint, gained bool) (*Writer, error) {
	d, err := s.describe(ctx)
	if err != nil {
		return nil, err
	}
	d.Fillable, err = s.fillable(ctx, d)
	if err != nil {
		return nil, err
	}
	rejects, err := s.lastRejects(ctx)
	if err != nil {
		return nil, err
	}
	last, err := s.lastMoves(ctx)
	return &Writer{GainedPartitions: gained, session: s, ids: ids, definition: d, stored: stored, lastMoves: last, lastRejects: rejects}, err
}

// Table describes the target table. Commit fails if the description no longer holds.
func (w *Writer) Table() records.Table { return w.definition.Table }

// Resumed returns the progress of a partition from which the writer has started.
func (w *Writer) Resumed(partition int32) (Progress, bool) {
	p, ok := w.stored.progress[partition]
	return p, ok
}

// Lacks reports whether the topic has gained partitions since the writer has started.
func (w *Writer) Lacks(state *topic.State) bool {
	return int(state.Partitions) > len(w.stored.progress)
}

// Rollback ends a transaction without effect.
func (w *Writer) Rollback(ctx context.Context) error { return w.session.exec(ctx, "ROLLBACK") }

// Begin starts a transaction. It defers no constraint, so that a violation can be traced to its record.
func (w *Writer) Begin(ctx context.Context) error {
	w.byKey, w.versioned = false, map[records.KeyHash]bool{}
	return w.session.exec(ctx, "BEGIN; SET CONSTRAINTS ALL IMMEDIATE")
}

// Apply runs every step of a batch or none. all has its records. Plan must come first.
// If the server refuses a row, Apply returns the reason, and the transaction continues.
func (w *Writer) Apply(ctx context.Context, all []records.Record, rows *records.Batch) (refusal *sqlstate.Error, err error) {
	steps := rows.Steps
	// The server undoes a single failed statement by itself.
	oneCompoundStep := len(steps) == 1 && (!isOneStatement(steps[0]) || w.definition.restricted)
	guarded := len(rows.Versions) > 0 || len(steps) > 1 || oneCompoundStep
	if guarded {
		err = w.session.exec(ctx, "SAVEPOINT batch")
	}
	if err == nil {
		err = w.writeVersions(ctx, rows.Versions, w.revisions)
	}
	if err != nil {
		return nil, w.explain(ctx, err)
	}
	for i := 0; i < len(steps) && err == nil; i++ {
		w.byKey = w.byKey || steps[i].Action != records.Insert
		if err = w.runStep(ctx, all, steps[i]); err == nil {
			err = w.forgetRewritten(ctx, all, steps[i])
		}
	}
	switch refusal = asRefusal(err); {
	case err != nil && refusal == nil:
		return nil, w.explain(ctx, err)
	case !guarded:
		return refusal, nil
	case refusal != nil:
		return refusal, w.session.exec(ctx, "ROLLBACK TO batch; RELEASE batch")
	}
	for _, v := range rows.Versions {
		w.versioned[v.Key] = true
	}
	return nil, w.session.exec(ctx, "RELEASE batch")
}

func isOneStatement(step records.Step) bool {
	if step.Action == records.Update || step.Action == records.MoveOut {
		return false
	}
	return step.Action == records.Insert || len(parameterSets(step)) <= 1
}

func isViolation(code sqlstate.Code) bool { return strings.HasPrefix(string(code), "23") }

// explain returns ErrStale for a failure that a change of the tables may have caused.
func (w *Writer) explain(ctx context.Context, err error) error {
	if ids, idErr := w.session.identify(ctx); idErr == nil && ids != w.ids {
		return ErrStale
	}
	return fmt.Errorf("writing to %s: %w", quoted(w.session.table), err)
}

// Commit stores the rejects, which index all, moves the offsets, and commits. After an error the outcome is unknown.
func (w *Writer) Commit(ctx context.Context, all []records.Record, rejects []records.Reject, to map[int32]Progress) error {
	s := w.session
	if err := w.noteReplay(ctx, all, rejects, to); err != nil {
		return w.explain(ctx, err)
	}
	rejected, err := s.storeRejects(ctx, all, rejects)
	if err != nil {
		return w.explain(ctx, err)
	}
	if err := s.advance(ctx, w.stored, to, rejected); err != nil {
		return w.explain(ctx, err)
	}
	// The transaction now has locks on the tables that it has changed, so nothing replaces them before the commit.
	if err := w.checkTables(ctx); err != nil {
		return err
	}
	if err := w.checkCascades(ctx); err != nil {
		return err
	}
	if err := s.exec(ctx, "COMMIT"); isViolation(sqlstate.CodeOf(err)) {
		return sqlstate.New(sqlstate.SerializationFailure, "a concurrent write has committed first: %v", err)
	} else if err != nil {
		return fmt.Errorf("committing: %w", err)
	}
	for p, progress := range to {
		w.stored.Positions[p] = progress.Position
	}
	return nil
}

// checkTables fails with ErrStale if a table was replaced, or if records would now be decoded differently.
func (w *Writer) checkTables(ctx context.Context) error {
	ids, err := w.session.identify(ctx)
	if err != nil || ids == w.ids {
		return err
	}
	w.ids.version = ids.version
	if ids != w.ids {
		return ErrStale
	}
	now, err := w.session.describe(ctx)
	if err == nil && !now.equal(w.definition) {
		return ErrStale
	}
	return err
}

// checkCascades fails with ErrStale if the steps were ordered for other foreign keys. Those belong to the definitions of the referencing tables.
func (w *Writer) checkCascades(ctx context.Context) error {
	if !w.byKey {
		return nil
	}
	deletes, updates, err := w.session.cascades(ctx)
	if err == nil && (deletes != w.definition.Cascades || updates != w.definition.CascadesUpdates) {
		return ErrStale
	}
	return err
}
