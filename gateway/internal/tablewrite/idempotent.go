package tablewrite

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"time"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/twophase"
	"skein/internal/base/hlc"
	"skein/internal/base/parallel"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// inDoubtPoll is the mean interval at which a tablet that is in doubt about an attempt is polled.
const inDoubtPoll = 50 * time.Millisecond

// IdempotencyKey identifies a write that its client may repeat.
type IdempotencyKey struct {
	// ID is the client's name for the write.
	ID string
	// Attempt counts the repetitions, from 0.
	Attempt int
	// Tablets are the table's tablets before the first attempt, in ascending order.
	Tablets []catalog.TabletID
	// Began is when the first attempt began, or zero if the client has not sent that. Without it, an attempt whose
	// outcome the tablets have evicted counts as aborted.
	Began time.Time
}

// beganSlack covers the request's latency to the gateway, and the offset between gateways' clocks.
const beganSlack = 2 * time.Second

// since returns a timestamp from before the first attempt, or 0 if there is none.
func (c *IdempotencyKey) since(now uint64) uint64 {
	if c.Began.IsZero() {
		return 0
	}
	began := hlc.TimeOf(now).Add(-time.Since(c.Began) - beganSlack)
	if began.Unix() <= 0 {
		return 1
	}
	return hlc.TimestampOf(began)
}

// transactions returns the two ids that an attempt may use. The attempt takes the second one if it restarts, as after a
// split or merge.
func (c *IdempotencyKey) transactions(table *catalog.Table, attempt int) [2]string {
	first := sha256.Sum256(fmt.Appendf(nil, "%d %d %s", table.ID, attempt, c.ID))
	second := sha256.Sum256(first[:])
	return [2]string{hex.EncodeToString(first[:cluster.IDBytes]), hex.EncodeToString(second[:cluster.IDBytes])}
}

// home returns the position in Tablets that the name chooses.
func (c *IdempotencyKey) home() int {
	return int(crc32.ChecksumIEEE([]byte(c.ID)) % uint32(len(c.Tablets)))
}

// anchor returns the ordinal of the tablet of a keyless table that gets the write's first rows. It is derived from the
// key, so all attempts share that tablet.
func (c *IdempotencyKey) anchor(meta *metastore.MetaSnapshot, table *catalog.Table, fenced uint64) (int, bool) {
	start := c.home()
	for i := range c.Tablets {
		now := meta.Follow(c.Tablets[(start+i)%len(c.Tablets)])
		at := slices.IndexFunc(table.Tablets, func(t catalog.Tablet) bool { return t.Added <= fenced && slices.Contains(now, t.ID) })
		if at >= 0 {
			return at, true
		}
	}
	return 0, false
}

// errAttemptCommitted says that a client has sent a committed attempt again.
var errAttemptCommitted = twophase.ErrAttemptCommitted

// Deduplicate makes the write idempotent under a key. Call it before the first
// Write. If an earlier attempt has committed, it returns done and that attempt's
// row count. Otherwise it aborts all earlier attempts. sent has the ordinals of the columns that the client sends.
func (w *Writer) Deduplicate(ctx context.Context, key *IdempotencyKey, sent []int) (done bool, rows int64, err error) {
	w.txn.named, w.txn.id, w.sent = key, key.transactions(w.table, key.Attempt)[0], sent
	if done, rows, err = key.resolveEarlier(ctx, w.cfg, w.table); err != nil {
		return w.Outcome(ctx, err)
	}
	w.follow(w.cluster.Current()) // if the table was altered, sending fails
	w.placeClaims()
	return done, rows, nil
}

// Outcome returns the answer to a named write that has failed. committed says that another sending of its attempt has
// stored the rows, even if counting them fails.
func (w *Writer) Outcome(ctx context.Context, failure error) (committed bool, rows int64, err error) {
	key := *w.txn.named
	// Another sending may have aborted the first transaction, and committed the second.
	for _, id := range key.transactions(w.table, key.Attempt) {
		// A tablet takes the steps of two sendings with different segments for a protocol violation.
		mayBeCollision := slices.Contains([]sqlstate.Code{sqlstate.SerializationFailure, sqlstate.ProtocolViolation}, sqlstate.CodeOf(failure))
		if !mayBeCollision || id == w.txn.abortedID {
			continue
		}
		// Without a sign of another sending, a silent tablet leaves the error as it is. After a merge, the client could
		// not recover from 40003.
		settled := w.txn.settleID(id, w.describe(), failure)
		if errors.Is(settled, errAttemptCommitted) || id != w.txn.abortedID && w.txn.mayBeShared(ctx, id) {
			failure = settled
		}
	}
	if !errors.Is(failure, errAttemptCommitted) {
		return false, 0, failure
	}
	key.Attempt++
	found, rows, err := key.resolveEarlier(ctx, w.cfg, w.table)
	if err == nil && !found {
		err = errEvicted(w.table)
	}
	return true, rows, err
}

func errEvicted(table *catalog.Table) error {
	return sqlstate.New(sqlstate.ObjectNotInState,
		"table %s has had too many writes since this one was first tried, so its outcome is not known", table.QualifiedName()).
		WithHint("Check whether the rows are there before you repeat the write.")
}

// traceable reports whether the table's tablets still have the outcome of every attempt. That holds if tablets were
// only added or split since the client listed them. A merge keeps the outcomes of only one of its two tablets.
func (c *IdempotencyKey) traceable(meta *metastore.MetaSnapshot, table *catalog.Table) bool {
	known := map[catalog.TabletID]bool{}
	for i := range table.Tablets {
		known[table.Tablets[i].ID] = true
	}
	for _, s := range meta.Successors {
		if s.Table != table.ID {
			continue
		}
		known[s.Tablet] = true
		// Ids only grow, so a tablet above all listed ones was made later.
		if len(s.Followers) == 1 && (s.Followers[0] > slices.Max(c.Tablets) || slices.Contains(c.Tablets, s.Tablet)) {
			return false
		}
	}
	return !slices.ContainsFunc(c.Tablets, func(id catalog.TabletID) bool { return !known[id] })
}

// resolveEarlier reports whether an earlier attempt has committed, and its row count. If none has, it aborts them all,
// so that none can commit later.
func (c *IdempotencyKey) resolveEarlier(ctx context.Context, cfg *Config, table *catalog.Table) (done bool, rows int64, err error) {
	snap := cfg.Cluster.Current()
	tablets := make([]catalog.TabletID, len(table.Tablets))
	for i := range table.Tablets {
		tablets[i] = table.Tablets[i].ID
	}
	if !c.traceable(snap.Meta, table) {
		if c.Attempt == 0 {
			return false, 0, sqlstate.New(sqlstate.SerializationFailure, "table %s has other tablets than the write is for", table.QualifiedName()).
				WithHint("Read the ids of its tablets again and repeat the write under another id.")
		}
		return false, 0, sqlstate.New(sqlstate.ObjectNotInState,
			"the tablets of %s have changed since the write was first tried, so its outcome is not known", table.QualifiedName()).
			WithHint("Check whether the rows are there before you repeat the write.")
	}
	if c.Attempt == 0 {
		return false, 0, nil
	}
	if done, rows, err = c.endAttempts(ctx, cfg, snap, table, tablets); err != nil {
		return false, 0, err
	}
	// An earlier attempt may have committed on tablets that were not asked.
	now, err := cfg.Cluster.LatestTable(ctx, table)
	if sqlstate.CodeOf(err) == sqlstate.ConnectionFailure {
		return false, 0, sqlstate.New(sqlstate.UnknownTxnOutcome, "an earlier attempt may have stored the write in table %s, and the meta group does not answer", table.QualifiedName()).
			WithHint("Repeat the write with its id and the next attempt number.")
	}
	if err != nil {
		return false, 0, err
	}
	if now.Schema != table.Schema || now.Name != table.Name {
		return false, 0, sqlstate.New(sqlstate.ObjectNotInState,
			"table %s was renamed to %s since the write was first tried", table.QualifiedName(), now.QualifiedName()).
			WithHint("Check whether the rows are there before you repeat the write.")
	}
	if now.Layout != table.Layout {
		return c.resolveEarlier(ctx, cfg, now)
	}
	return done, rows, nil
}

// endAttempts ends all earlier attempts, up to one that has committed.
func (c *IdempotencyKey) endAttempts(ctx context.Context, cfg *Config, snap *cluster.Snapshot, table *catalog.Table, tablets []catalog.TabletID) (done bool, rows int64, err error) {
	since := c.since(cfg.Cluster.Clock.Now())
	for attempt := range c.Attempt {
		for _, txn := range c.transactions(table, attempt) {
			done, rows, err = endWrite(ctx, cfg, snap, tablets, txn, since)
			switch sqlstate.CodeOf(err) {
			case sqlstate.UnknownTxnOutcome: // 40003 would invite another attempt.
				return false, 0, errEvicted(table)
			case sqlstate.SerializationFailure: // as from a sealed tablet. The client would store the rows under a new write id.
				return false, 0, twophase.UnknownOutcome("an earlier attempt", err)
			}
			if done || err != nil {
				return done, rows, err
			}
		}
	}
	return false, 0, nil
}

// endWrite asks all tablets of a table for a transaction's outcome, and aborts it where it is undecided. The
// transaction has committed if any tablet says so. The primary is among the tablets, so no commit is missed.
func endWrite(ctx context.Context, cfg *Config, snap *cluster.Snapshot, tablets []catalog.TabletID, txn string, since uint64) (committed bool, rows int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, retry.DecisionTimeout)
	defer cancel()
	answers := make([]*pb.TransactResponse, len(tablets))
	ask := func(ctx context.Context, i int) (err error) {
		answers[i], _, err = cfg.Commits.Step(ctx, snap, &pb.TransactRequest{
			Step: pb.TransactRequest_END, TransactionId: txn, TabletId: uint64(tablets[i]), Since: since,
		})
		return err
	}
	if err := parallel.Each(len(tablets), twophase.Parallelism, func(i int) error { return ask(ctx, i) }); err != nil {
		return false, 0, fmt.Errorf("finding the outcome of an earlier attempt: %w", err)
	}
	for _, a := range answers {
		committed = committed || a.GetOutcome() == pb.TransactResponse_COMMITTED
	}
	if !committed {
		return false, 0, nil
	}
	for i := range tablets {
		// A prepared tablet soon gets the outcome, from the earlier attempt's gateway or from the primary.
		for answers[i].GetOutcome() == pb.TransactResponse_PREPARED {
			select {
			case <-time.After(inDoubtPoll/2 + rand.N(inDoubtPoll)):
			case <-ctx.Done():
				return false, 0, retry.Cause(ctx, ctx.Err())
			}
			if err := ask(ctx, i); err != nil {
				return false, 0, fmt.Errorf("waiting for a commit to reach tablet %d: %w", tablets[i], err)
			}
		}
		if changes := answers[i].GetChanges(); answers[i].GetOutcome() == pb.TransactResponse_COMMITTED {
			rows += int64(changes.GetInserted() + changes.GetReplaced())
		}
		cfg.Cluster.Clock.AwaitVisible(ctx, answers[i].GetCommitTimestamp())
	}
	return true, rows, nil
}
