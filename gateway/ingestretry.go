package gateway

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

// The options of an ingest, by CommandStatementIngest's options.
const (
	// ingestOnConflict says what becomes of rows whose primary key is taken:
	// error, ignore or replace.
	ingestOnConflict = "skein.on_conflict"
	// ingestWriteID names the write for its client, who may repeat it under the
	// same name: it happens once. At most maxWriteID bytes, never used for other
	// rows.
	ingestWriteID = "skein.write_id"
	// ingestWriteAttempt counts the repetitions, from 0.
	ingestWriteAttempt = "skein.write_attempt"
	// ingestWriteTablets are the ids of the table's tablets as the client knew them
	// before the first attempt, separated by commas. What became of an attempt is
	// known to these tablets, to their successors and to tablets added since.
	ingestWriteTablets = "skein.write_tablets"
)

const (
	maxWriteID = 128
	// maxWriteAttempts bounds the repetitions: each asks after all before it.
	maxWriteAttempts = 100
	// writeDoubtPause is about how often a tablet that does not know the outcome of
	// an attempt yet is asked again.
	writeDoubtPause = 50 * time.Millisecond
)

// ingestSettings are the options of an ingest.
type ingestSettings struct {
	onConflict pb.WriteHeader_OnConflict
	write      *clientWrite // nil where the client names none
}

// clientWrite is a write that its client has named and may repeat.
type clientWrite struct {
	id      string
	attempt int
	tablets []catalog.TabletID // ascending
}

func ingestOptions(options map[string]string) (ingestSettings, error) {
	settings := ingestSettings{onConflict: pb.WriteHeader_ERROR}
	write := clientWrite{}
	for key, value := range options {
		bad := func(want string) error {
			return sqlstate.New(sqlstate.InvalidParameter, "%s of the ingest is %q, not %s", key, value, want)
		}
		switch key {
		case ingestOnConflict:
			mode, ok := map[string]pb.WriteHeader_OnConflict{
				"error": pb.WriteHeader_ERROR, "ignore": pb.WriteHeader_IGNORE, "replace": pb.WriteHeader_REPLACE,
			}[value]
			if !ok {
				return settings, bad("error, ignore or replace")
			}
			settings.onConflict = mode
		case ingestWriteID:
			if value == "" || len(value) > maxWriteID {
				return settings, bad(fmt.Sprintf("a text of 1 to %d bytes", maxWriteID))
			}
			write.id = value
		case ingestWriteAttempt:
			n, err := strconv.Atoi(value)
			if err != nil || n < 0 || n >= maxWriteAttempts {
				return settings, bad(fmt.Sprintf("a number from 0 to %d", maxWriteAttempts-1))
			}
			write.attempt = n
		case ingestWriteTablets:
			for _, text := range strings.Split(value, ",") {
				id, err := strconv.ParseUint(text, 10, 64)
				if err != nil {
					return settings, bad("a list of tablet ids")
				}
				write.tablets = append(write.tablets, catalog.TabletID(id))
			}
			slices.Sort(write.tablets)
		default:
			return settings, sqlstate.New(sqlstate.InvalidParameter, "unknown option %q of the ingest", key).
				WithHint("the options are %s, %s, %s and %s", ingestOnConflict, ingestWriteID, ingestWriteAttempt, ingestWriteTablets)
		}
	}
	switch {
	case write.id != "" && write.tablets != nil:
		settings.write = &write
	case write.id != "" || write.tablets != nil || write.attempt != 0:
		return settings, sqlstate.New(sqlstate.InvalidParameter, "%s, %s and %s of an ingest go together", ingestWriteID, ingestWriteTablets, ingestWriteAttempt)
	}
	return settings, nil
}

// transactions are the two ids that an attempt may use. It takes the second one
// when it starts again after a split or merge.
func (c *clientWrite) transactions(table *catalog.Table, attempt int) [2]string {
	first := sha256.Sum256(fmt.Appendf(nil, "%d %d %s", table.ID, attempt, c.id))
	second := sha256.Sum256(first[:])
	return [2]string{hex.EncodeToString(first[:idBytes]), hex.EncodeToString(second[:idBytes])}
}

// anchor is the ordinal of the tablet of a keyless table that gets the write's
// first rows. It depends only on the write's options, so all attempts meet there.
func (c *clientWrite) anchor(meta *consensus.MetaSnapshot, table *catalog.Table, fenced uint64) (int, bool) {
	start := int(crc32.ChecksumIEEE([]byte(c.id)) % uint32(len(c.tablets)))
	for i := range c.tablets {
		now := meta.Follow(c.tablets[(start+i)%len(c.tablets)])
		at := slices.IndexFunc(table.Tablets, func(t catalog.Tablet) bool { return t.Added <= fenced && slices.Contains(now, t.ID) })
		if at >= 0 {
			return at, true
		}
	}
	return 0, false
}

// errAttemptCommitted says that a client has sent a committed attempt again.
var errAttemptCommitted = errors.New("this attempt of the write has already committed")

// storedRows is the row count of the attempt after errAttemptCommitted.
func (c *clientWrite) storedRows(ctx context.Context, g *Server, table *catalog.Table) (int64, error) {
	next := *c
	next.attempt++
	_, rows, err := next.earlier(ctx, g, table)
	return rows, err
}

// traceable reports whether the table's tablets know the outcome of every attempt.
// That holds if tablets were only added or split since the client listed them.
// A merge keeps just one of two tablets' outcomes.
func (c *clientWrite) traceable(meta *consensus.MetaSnapshot, table *catalog.Table) bool {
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
		if len(s.Followers) == 1 && (s.Followers[0] > slices.Max(c.tablets) || slices.Contains(c.tablets, s.Tablet)) {
			return false
		}
	}
	return !slices.ContainsFunc(c.tablets, func(id catalog.TabletID) bool { return !known[id] })
}

// earlier reports whether an attempt before this one has stored the rows, and how
// many. Otherwise none of them ever will: they are ended.
func (c *clientWrite) earlier(ctx context.Context, g *Server, table *catalog.Table) (done bool, rows int64, err error) {
	snap := g.directory.Current()
	tablets := make([]catalog.TabletID, len(table.Tablets))
	for i := range table.Tablets {
		tablets[i] = table.Tablets[i].ID
	}
	if !c.traceable(snap.meta, table) {
		if c.attempt == 0 {
			return false, 0, sqlstate.New(sqlstate.SerializationFailure, "table %s has other tablets than the write is for", table.QualifiedName()).
				WithHint("read the ids of its tablets again and repeat the write under another id")
		}
		return false, 0, sqlstate.New(sqlstate.ObjectNotInState,
			"the tablets of %s have changed since the write was first tried, so its outcome is not known", table.QualifiedName()).
			WithHint("check whether the rows are there before you repeat the write")
	}
	if c.attempt == 0 {
		return false, 0, nil
	}
	if done, rows, err = c.endAttempts(ctx, g, snap, table, tablets); err != nil {
		return false, 0, err
	}
	// An earlier attempt may have committed on tablets that were not asked.
	now, err := g.directory.latestTable(ctx, table)
	if err != nil {
		return false, 0, err
	}
	if now.Layout != table.Layout {
		return c.earlier(ctx, g, now)
	}
	return done, rows, nil
}

// endAttempts ends all earlier attempts, up to one that has committed.
func (c *clientWrite) endAttempts(ctx context.Context, g *Server, snap *snapshot, table *catalog.Table, tablets []catalog.TabletID) (done bool, rows int64, err error) {
	for attempt := range c.attempt {
		for _, txn := range c.transactions(table, attempt) {
			if done, rows, err = g.endWrite(ctx, snap, tablets, txn); done || err != nil {
				return done, rows, err
			}
		}
	}
	return false, 0, nil
}

// endWrite asks all tablets of a table how a transaction has ended, and ends it
// where it has not. It is committed if any tablet says so: only its primary
// decides that, and is asked, too.
func (g *Server) endWrite(ctx context.Context, snap *snapshot, tablets []catalog.TabletID, txn string) (committed bool, rows int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, decisionTimeout)
	defer cancel()
	answers := make([]*pb.TransactResponse, len(tablets))
	ask := func(ctx context.Context, i int) (err error) {
		answers[i], err = g.transact(ctx, snap, &pb.TransactRequest{
			Step: pb.TransactRequest_END, TransactionId: txn, TabletId: uint64(tablets[i]),
		})
		return err
	}
	group, groupCtx := errgroup.WithContext(ctx)
	for i := range tablets {
		group.Go(func() error { return ask(groupCtx, i) })
	}
	if err := group.Wait(); err != nil {
		return false, 0, fmt.Errorf("asking what became of an earlier attempt: %w", err)
	}
	for _, a := range answers {
		committed = committed || a.GetOutcome() == pb.TransactResponse_COMMITTED
	}
	if !committed {
		return false, 0, nil
	}
	for i := range tablets {
		// A tablet that is prepared hears of the decision soon, from the earlier
		// attempt's gateway or from the primary.
		for answers[i].GetOutcome() == pb.TransactResponse_PREPARED {
			select {
			case <-time.After(writeDoubtPause/2 + rand.N(writeDoubtPause)):
			case <-ctx.Done():
				return false, 0, causeOf(ctx, ctx.Err())
			}
			if err := ask(ctx, i); err != nil {
				return false, 0, fmt.Errorf("waiting for a commit to reach tablet %d: %w", tablets[i], err)
			}
		}
		if changes := answers[i].GetChanges(); answers[i].GetOutcome() == pb.TransactResponse_COMMITTED {
			rows += int64(changes.GetInserted() + changes.GetReplaced())
		}
		g.observe(answers[i].GetCommitTimestamp())
	}
	return true, rows, nil
}
