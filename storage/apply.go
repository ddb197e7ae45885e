package storage

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"skein/internal/base/wire"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
	"skein/storage/internal/patch"
	"skein/storage/internal/segment"
)

// applier applies commands in one atomic batch, and updates the in-memory state as it goes. Readers use the last
// published view, so they see nothing before the batch commits. The state has no undo, so a failed batch stops the
// tablet.
type applier struct {
	localWriter
	replicated *replicatedState
	index      uint64 // of the last log entry in the batch
	// committedRows is set if a transaction committed, so compaction may have work.
	committedRows bool
	// manifestCloned is set once no reader shares the manifest's array, so its elements may be replaced.
	manifestCloned bool
	// stamp is stored with any outcome that the current command records.
	stamp uint64
	// evictedRaised is set if replicatedState.evictedStamp has risen and must be stored.
	evictedRaised bool
	// changedSpans is set after a command that moves spans.
	changedSpans bool
}

// newApplier begins a batch, which the caller must discard. The caller holds applyMu.
func (t *Tablet) newApplier() applier {
	return applier{
		localWriter: localWriter{t: t, local: &t.state.local, batch: t.store.db.NewAtomicBatch()},
		replicated:  &t.state.replicated,
	}
}

// Apply applies the commands of the log entries up to index, in order, and returns one result per command. A rejected
// command has its reason in Result.Err. An error is local to this replica, which must stop.
//
// The effects and the applied index are written in one atomic batch, which may not be synced. After a crash, the store
// holds exactly the effects of the entries up to Applied, and Raft replays the rest. This relies on Raft calling
// Store.Sync before it truncates the log. If the index were written separately, a replay could skip an entry or apply
// one twice.
//
// The order is: commit the batch, publish the view, and mark unreferenced segments obsolete. A reader thus never sees a
// segment whose parts are not yet written, or already deleted.
func (t *Tablet) Apply(index uint64, commands ...command.Command) ([]command.Result, error) {
	t.precheckFor(commands)
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	if err := t.Err(); err != nil {
		return nil, err
	}
	if bytes := RowBytes(commands); bytes > 0 {
		if err := t.store.db.AdmitRows(bytes); err != nil {
			return nil, err // nothing has changed, so the tablet is not marked as failed
		}
	}
	a := t.newApplier()
	a.index = index
	defer a.batch.Discard()
	results := make([]command.Result, len(commands))
	for i, c := range commands {
		before := a.stateForAssertion(c)
		res, err := a.apply(c)
		if err != nil {
			return nil, t.fail(fmt.Errorf("applying a command to tablet %d at index %d: %w", t.id, index, err))
		}
		a.assertStep(c, before)
		results[i] = res
	}
	t.store.opts.fault(kv.FaultApplyCommit)
	if err := a.flush(max(index, a.replicated.counters.applied)); err != nil {
		return nil, t.fail(err)
	}
	t.store.opts.fault(kv.FaultApplied)
	t.publish()
	t.views.markObsolete(a.local.obsoleteData(a.obsolete))
	if a.committedRows {
		t.expiry.wrote()
	}
	if a.committedRows || len(a.obsolete) > 0 || a.changedSpans {
		t.store.scheduleCompaction(t.id)
	}
	if a.changedSpans {
		t.store.noteSpansChanged()
	}
	return results, nil
}

// RowBytes returns the size of the rows that the commands add. Commands without rows must apply even on a full disk,
// because reads depend on them, and because they end transactions and free space.
func RowBytes(commands []command.Command) (bytes int64) {
	for _, c := range commands {
		switch c := c.(type) {
		case command.Stage:
			bytes += int64(len(c.Data))
		case command.Commit:
			bytes += int64(len(c.Inline))
		case command.InlinePrepare:
			bytes += int64(len(c.Segment))
		case command.Adopt:
			bytes += int64(len(c.Inline))
		case command.StageItem:
			if c.Returns { // A skeleton frees more space than it takes.
				bytes += int64(len(c.Data))
			}
		}
	}
	return bytes
}

// flush commits the batch together with the applied index.
func (a *applier) flush(applied uint64) error {
	a.replicated.counters.applied = applied
	a.wakeIndexer()
	if err := a.set([]byte{keyApplied}, a.replicated.counters.encode(a.local.hasHistory)); err != nil {
		return err
	}
	if a.evictedRaised {
		if err := a.set([]byte{keyEvictedStamp}, wire.BigEndian64(a.replicated.evictedStamp)); err != nil {
			return err
		}
	}
	return disk.WrapError(a.batch.Commit(), "writing tablet %d", a.t.id)
}

// apply executes one command. A finished transaction is answered from its recorded outcome before the seal is checked,
// so a retry of a committed write is not reported as a failure that the client may repeat.
func (a *applier) apply(c command.Command) (command.Result, error) {
	txn := command.TxnOf(c)
	since, stamp := timesOf(c)
	a.stamp = stamp
	forgotten := a.replicated.mayHaveForgotten(txn, since)
	if res, known := a.replicated.resultOf(txn); known && forgotten {
		return a.forgottenResult(c), nil
	} else if known {
		return duplicateResult(c, res), nil
	}
	if res, refused := a.rejectIfSealed(c); refused {
		return res, nil
	}
	if forgotten {
		_, err := a.finish(txn, a.abortedNow(txn))
		return a.forgottenResult(c), err
	}
	if a.replicated.confinement.forbids(c) {
		return command.Result{Outcome: command.Confined}, nil
	}
	switch c := c.(type) {
	case command.Stage:
		return a.stage(c)
	case command.Prepare:
		return a.prepare(c)
	case command.InlinePrepare:
		return a.inlinePrepare(c)
	case command.Commit:
		return a.commit(c)
	case command.Abort:
		res, err := a.finish(c.Txn, a.abortedNow(c.Txn))
		return duplicateResult(c, res), err
	case command.Resolve:
		return a.resolve(c)
	case command.StageDelete:
		return a.stageDelete(c)
	case command.Truncate:
		return a.truncate(c)
	case command.Hold:
		a.replicated.counters.hold(c)
		return command.Result{}, nil
	case command.Checksum:
		return command.Result{}, nil
	case command.Begin:
		return a.begin(c)
	case command.Seal:
		return a.seal(c), nil
	case command.Fence:
		return a.fence(c), nil
	case command.Confine:
		return a.confine(c)
	case command.Lift:
		return a.lift(c)
	case command.AddMarks:
		return a.addMarks(c)
	case command.Absorb:
		return a.absorb(c)
	case command.Release:
		return a.release(c)
	case command.Adopt:
		return a.adopt(c)
	case command.Cut, command.Claim, command.StageItem, command.Offer, command.Install, command.Abandon:
		return command.Result{}, a.changeSpans(c)
	}
	return command.Result{}, fmt.Errorf("unknown command %T", c)
}

func abortedResult(txn string) command.Result {
	return command.Result{Outcome: command.Aborted, Err: sqlstate.New(sqlstate.SerializationFailure,
		"transaction %s was aborted", txn).WithHint("Run the transaction again.")}
}

// duplicateResult adapts a finished transaction's outcome to a later command. An Abort or Resolve of an aborted
// transaction succeeds without an error. An Abort of a committed transaction fails.
func duplicateResult(c command.Command, res command.Result) command.Result {
	_, aborts := c.(command.Abort)
	_, asks := c.(command.Resolve)
	switch {
	case res.Outcome == command.Aborted && (aborts || asks):
		res.Err = nil
	case res.Outcome == command.Committed && aborts:
		res.Err = sqlstate.New(sqlstate.UnknownTxnOutcome, "transaction %s is committed and cannot be aborted", command.TxnOf(c))
	}
	return res
}

// refuse rejects a command that violates the protocol, without changing the transaction's outcome.
func refuse(o command.Outcome, format string, args ...any) command.Result {
	return command.Result{Outcome: o, Err: sqlstate.New(sqlstate.ProtocolViolation, format, args...)}
}

// abort finishes a transaction because of an error.
func (a *applier) abort(txn string, why *sqlstate.Error) (command.Result, error) {
	return a.finish(txn, command.Result{Outcome: command.Aborted, Err: why})
}

func (a *applier) stage(c command.Stage) (command.Result, error) {
	tx := a.replicated.txns[c.Txn]
	if tx != nil && len(c.Patch) > 0 { // The segment of an applied patch has other parts.
		if s := tx.segments[c.Seq]; s != nil && s.complete() && s.samePatch(c) {
			return command.Result{Outcome: tx.outcome()}, nil
		}
	}
	if tx != nil && tx.prepared {
		if s := tx.segments[c.Seq]; s != nil && s.mayRepeat(c.Part) {
			return command.Result{Outcome: command.Prepared}, nil
		}
		return refuse(command.Prepared, "transaction %s is prepared: it cannot stage segment %d", c.Txn, c.Seq), nil
	}
	if err := checkStage(c, tx); err != nil {
		return a.abort(c.Txn, err)
	}
	tx = a.replicated.transaction(c.Txn)
	s := tx.segments[c.Seq]
	if s == nil {
		s = a.newStaged(tx, c.Seq, c.Parts, c.OnConflict)
		if len(c.Patch) > 0 {
			var err error
			s.patch, err = patch.Decode(c.Patch)
			if err != nil {
				return a.abort(c.Txn, sqlstate.New(sqlstate.ProtocolViolation, "staging a patch: %w", err))
			}
		}
	}
	if s.has(c.Part) {
		return command.Result{Outcome: command.Staged}, nil
	}
	if why, err := a.addPart(s, c.Part, c.Data); why != nil || err != nil {
		if why != nil {
			return a.abort(c.Txn, why)
		}
		return command.Result{}, err
	}
	if s.patch != nil && s.complete() {
		if err := a.applyPatch(s); err != nil {
			return command.Result{}, err
		}
	}
	a.t.store.opts.fault(kv.FaultStagePart)
	s.saved = true
	if s.complete() {
		a.local.changedRows += s.meta.Rows
	}
	return command.Result{Outcome: command.Staged}, a.set(stagedKey(c.Txn, c.Seq), s.encode())
}

func checkStage(c command.Stage, tx *transaction) *sqlstate.Error {
	switch {
	case c.Parts == 0 || c.Parts > command.MaxParts || c.Part >= c.Parts:
		return sqlstate.New(sqlstate.ProtocolViolation, "part %d of %d of a segment", c.Part, c.Parts)
	case len(c.Data) == 0 || len(c.Data) > 2*segment.MaxPartBytes:
		return sqlstate.New(sqlstate.ProtocolViolation, "a segment part of %d bytes", len(c.Data))
	case len(c.Patch) > 0 && c.OnConflict != command.OnConflictError:
		return sqlstate.New(sqlstate.ProtocolViolation, "a patch with a conflict mode")
	case tx != nil && tx.segments[c.Seq] != nil && !tx.segments[c.Seq].samePatch(c):
		return sqlstate.New(sqlstate.ProtocolViolation, "segment %d has parts of different patches", c.Seq)
	case c.Seq >= rowid.MaxSegments:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "a transaction stages more than %d segments in one tablet", rowid.MaxSegments).
			WithHint("Load the data in several transactions.")
	}
	if tx != nil && tx.segments[c.Seq] != nil && tx.segments[c.Seq].parts != c.Parts {
		return sqlstate.New(sqlstate.ProtocolViolation, "segment %d has %d parts and %d", c.Seq, tx.segments[c.Seq].parts, c.Parts)
	}
	if tx != nil && tx.segments[c.Seq] != nil && tx.segments[c.Seq].mode != c.OnConflict {
		return sqlstate.New(sqlstate.ProtocolViolation, "segment %d has parts with different conflict modes", c.Seq)
	}
	return nil
}

func (a *applier) newStaged(tx *transaction, seq, parts uint32, mode command.ConflictMode) *stagedSegment {
	s := &stagedSegment{
		id: a.replicated.counters.nextSegment, seq: seq, parts: parts, mode: mode,
		received: make([]byte, (parts+7)/8), index: a.index,
	}
	a.replicated.counters.nextSegment++
	tx.segments[seq] = s
	return s
}

// addPart stores one part of a segment. The first result reports invalid input, which aborts only the transaction. The
// second reports a failure of the store.
func (a *applier) addPart(s *stagedSegment, part uint32, data []byte) (*sqlstate.Error, error) {
	if part == 0 {
		meta, err := segment.DecodeSummary(data)
		switch {
		case err != nil:
		case meta.Shared != nil:
			err = errors.New("the segment shares the parts of another replica")
		case meta.Cold != nil:
			err = errors.New("the segment names an object of the bucket")
		case s.patch != nil:
			err = s.patch.Check(meta, a.t.Table())
		default:
			err = meta.CheckTable(a.t.Table())
		}
		if err == nil && meta.Parts != int(s.parts) {
			err = fmt.Errorf("a segment of %d parts came in %d", meta.Parts, s.parts)
		}
		if err != nil {
			return sqlstate.New(sqlstate.ProtocolViolation, "staging rows: %w", err), nil
		}
		s.meta, err = a.t.store.resident.Resolve(meta, data)
		if err != nil {
			return sqlstate.New(sqlstate.SerializationFailure, "staging rows: %w", err).WithHint("Run the transaction again."), nil
		}
	}
	s.received[part>>3] |= 1 << (part & 7)
	s.bytes += uint64(len(data))
	return nil, a.set(chunks.PartKey(s.id, int(part)), data)
}

func (a *applier) prepare(c command.Prepare) (command.Result, error) {
	tx := a.replicated.transaction(c.Txn)
	if tx.prepared {
		res := command.Result{Outcome: command.Prepared}
		if c.Segments != tx.preparedSegments { // The sender's other tablets would follow the commit of rows that are not its own.
			res.Err = sqlstate.New(sqlstate.SerializationFailure, "another sending of transaction %s has prepared %d segments, not %d", c.Txn, tx.preparedSegments, c.Segments)
		}
		return res, nil
	}
	if c.Epoch < a.replicated.counters.fence {
		return a.abortFenced(c.Txn)
	}
	why, err := a.check(tx, c.Segments, c.Deletes)
	if err != nil {
		return command.Result{}, err
	}
	if why != nil {
		return a.abort(c.Txn, why)
	}
	tx.prepared, tx.primary, tx.floor, tx.preparedSegments = true, c.Primary, max(c.Floor, a.replicated.counters.commitFloor(c.Bounds)), c.Segments
	err = tx.effectRecords(func(number uint32, value func() []byte) error { return a.set(effectKey(c.Txn, number), value()) })
	if err != nil {
		return command.Result{}, err
	}
	return command.Result{Outcome: command.Prepared}, a.set(preparedKey(c.Txn), tx.encode())
}

// check computes a transaction's effect, or reports why it cannot commit: staged data is missing, a row to delete is
// already deleted or locked, or a key conflicts.
//
// Staging writes data but reserves nothing, so all conflicts are detected here, once: at the Prepare, or at a one-phase
// Commit. A prepared transaction must be able to commit, because its primary may already have. Its effect is therefore
// stored, its Commit does not check again, and every later check treats its keys and rows as locked.
func (a *applier) check(tx *transaction, expected, lists uint32) (*sqlstate.Error, error) {
	segments, why := tx.inOrder(expected)
	if why != nil {
		return why, nil
	}
	if lists != tx.lists() {
		return sqlstate.New(sqlstate.ProtocolViolation,
			"transaction %s was to have %d lists of rows to delete, %d are staged", tx.id, lists, tx.lists()), nil
	}
	tx.effect = nil
	e := tx.ensureEffect()
	tx.markDead(tx.classifyDeletes())
	if why, err := a.checkDeletes(tx); why != nil || err != nil {
		return why, err
	}
	if why := tx.checkSources(segments); why != nil {
		return why, nil
	}
	if len(a.t.Table().PrimaryKey) > 0 {
		return a.checkKeys(tx, nil, segments)
	}
	for _, s := range segments {
		e.inserted += uint64(s.meta.Rows - s.holes().Count())
	}
	return nil, nil
}

// inOrder returns the staged segments by sequence number. It fails unless exactly the expected number are complete and
// none is a stale patch.
func (t *transaction) inOrder(expected uint32) ([]*stagedSegment, *sqlstate.Error) {
	if int(expected) != len(t.segments) {
		return nil, sqlstate.New(sqlstate.ProtocolViolation,
			"transaction %s was to have %d segments, %d are staged", t.id, expected, len(t.segments))
	}
	out := make([]*stagedSegment, 0, len(t.segments))
	for seq := range expected {
		s := t.segments[seq]
		if s == nil || !s.complete() {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "segment %d of transaction %s is not staged whole", seq, t.id)
		}
		if s.stale {
			return nil, sqlstate.New(sqlstate.SerializationFailure, "could not serialize access due to concurrent update").
				WithHint("Run the transaction again.")
		}
		out = append(out, s)
	}
	return out, nil
}

// commit commits a transaction. A prepared transaction commits at exactly the given timestamp, which all participants
// share, so an invalid Commit is refused and leaves it prepared. A one-phase commit may raise its timestamp above the
// closed timestamp and other sessions' leases, so that it cannot change a snapshot that has been read.
func (a *applier) commit(c command.Commit) (command.Result, error) {
	tx := a.replicated.transaction(c.Txn)
	if c.Timestamp == 0 {
		return refuse(tx.outcome(), "transaction %s commits without a timestamp", c.Txn), nil
	}
	segments := c.Segments
	if len(c.Inline) > 0 {
		segments++
	}
	if tx.prepared {
		switch least := max(tx.floor, tx.snapshot()); {
		case segments != tx.preparedSegments || len(c.InlineDelete) > 0:
			return refuse(command.Prepared, "transaction %s prepared %d segments, not %d", c.Txn, tx.preparedSegments, segments), nil
		case c.Timestamp <= least:
			return refuse(command.Prepared, "transaction %s was to commit above %d, not at %d", c.Txn, least, c.Timestamp), nil
		}
		return a.commitPrepared(tx, c)
	}
	if len(c.Participants) > 0 { // The Prepare was never applied, or it was aborted.
		return a.finish(c.Txn, a.abortedNow(c.Txn))
	}
	if c.Epoch < a.replicated.counters.fence {
		return a.abortFenced(c.Txn)
	}
	c.Timestamp = max(c.Timestamp, a.replicated.counters.commitFloor(c.Bounds)+1)
	why, err := a.checkUnprepared(tx, c, segments)
	if err != nil {
		return command.Result{}, err
	}
	if why != nil {
		return a.abort(c.Txn, why)
	}
	return a.commitAt(tx, c.Timestamp)
}

// checkUnprepared stages the inline data of a one-phase Commit, and runs the checks of a Prepare.
func (a *applier) checkUnprepared(tx *transaction, c command.Commit, segments uint32) (*sqlstate.Error, error) {
	if len(c.Inline) > 0 {
		if tx.segments[c.Segments] != nil || segments > rowid.MaxSegments {
			return sqlstate.New(sqlstate.ProtocolViolation, "transaction %s has staged more than %d segments", c.Txn, c.Segments), nil
		}
		why, err := a.addPart(a.newStaged(tx, c.Segments, 1, c.OnConflict), 0, c.Inline)
		if why != nil || err != nil {
			return why, err
		}
	}
	lists := c.Deletes
	if len(c.InlineDelete) > 0 {
		if tx.deletes[c.Deletes] != nil {
			return sqlstate.New(sqlstate.ProtocolViolation, "transaction %s has staged more than %d lists of rows to delete", c.Txn, c.Deletes), nil
		}
		tx.deletes[c.Deletes] = &stagedDelete{rows: rowid.NewSet(c.InlineDelete), index: a.index}
		lists++
	}
	if c.Timestamp <= tx.snapshot() {
		// Otherwise rows would vanish from a snapshot that has already been read.
		return sqlstate.New(sqlstate.SerializationFailure,
			"transaction %s was to commit above its snapshot %d, not at %d", c.Txn, tx.snapshot(), c.Timestamp).
			WithHint("Run the transaction again."), nil
	}
	return a.check(tx, segments, lists)
}

// resolve aborts a transaction that has no outcome yet, so that a delayed Commit cannot succeed. A prepared secondary
// must not abort by itself, because its primary may have committed.
func (a *applier) resolve(c command.Resolve) (command.Result, error) {
	if tx := a.replicated.txns[c.Txn]; tx != nil && tx.prepared && tx.primary != a.t.id {
		return command.Result{Outcome: command.Prepared}, nil
	}
	aborted := a.abortedNow(c.Txn)
	aborted.Timestamp = c.Token
	res, err := a.finish(c.Txn, aborted)
	return duplicateResult(c, res), err
}

// finish records a transaction's outcome and removes its staging records.
func (a *applier) finish(txn string, res command.Result) (command.Result, error) {
	return res, a.finishWith(command.FinishedTxn{Txn: txn, Result: res, Stamp: a.stamp})
}

func (a *applier) finishWith(f command.FinishedTxn) error {
	if tx := a.replicated.txns[f.Txn]; tx != nil {
		a.forgetPrechecks(tx)
		if err := a.removeTxn(tx, f.Result.Outcome == command.Aborted); err != nil {
			return err
		}
	}
	return a.recordOutcome(f)
}

func (a *applier) removeTxn(tx *transaction, dropData bool) error {
	delete(a.replicated.txns, tx.id)
	if tx.prepared {
		if err := a.delete(preparedKey(tx.id)); err != nil {
			return err
		}
		err := tx.effectRecords(func(number uint32, _ func() []byte) error { return a.delete(effectKey(tx.id, number)) })
		if err != nil {
			return err
		}
	}
	// Sort, so that the order of writes does not depend on map iteration.
	for _, seq := range slices.Sorted(maps.Keys(tx.deletes)) {
		if tx.deletes[seq].saved {
			if err := a.delete(stagedDeleteKey(tx.id, seq)); err != nil {
				return err
			}
		}
	}
	for _, seq := range slices.Sorted(maps.Keys(tx.segments)) {
		s := tx.segments[seq]
		if s.saved {
			if err := a.delete(stagedKey(tx.id, seq)); err != nil {
				return err
			}
		}
		if dropData && s.meta != nil {
			a.obsolete = append(a.obsolete, obsoleteSegmentOf(s.id, s.meta))
		} else if dropData {
			a.obsolete = append(a.obsolete, obsoleteSegment{id: s.id, parts: int(s.parts)})
		}
	}
	return nil
}
