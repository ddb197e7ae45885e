package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/cenkalti/backoff/v5"
	"github.com/google/uuid"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// Write identifies an idempotent ingest: its rows are stored at most once, however often it is retried. The server must
// be Skein.
type Write struct {
	ID      string `json:"id"`
	Attempt int    `json:"attempt"`
	Tablets string `json:"tablets"` // of the table, as the server wants them
	// BeganUnixMS is when the first attempt began. The journals of earlier releases lack it.
	BeganUnixMS int64 `json:"began_unix_ms,omitempty"`
}

func (w *Write) options() map[string]string {
	if w == nil {
		return map[string]string{}
	}
	options := map[string]string{
		"skein.write_id": w.ID, "skein.write_attempt": strconv.Itoa(w.Attempt), "skein.write_tablets": w.Tablets,
	}
	if w.Attempt > 0 && w.BeganUnixMS != 0 {
		options["skein.write_age_ms"] = strconv.FormatInt(max(time.Now().UnixMilli()-w.BeganUnixMS, 0), 10)
	}
	return options
}

// newWrite prepares a write to a table that exists.
func (c *Client) newWrite(ctx context.Context, table Table) (*Write, error) {
	schema := table.Schema
	if schema == "" {
		schema = "public"
	}
	r, err := c.Run(ctx, fmt.Sprintf("SELECT tablet_id FROM skein.tablets WHERE table_schema = %s AND table_name = %s",
		sqllex.QuoteString(schema), sqllex.QuoteString(table.Name)))
	if err != nil {
		return nil, fmt.Errorf("asking for the tablets of %s: %w", table.Name, err)
	}
	defer r.Close()
	var ids []string
	for {
		b, err := r.Next()
		if err != nil {
			return nil, err
		}
		if b == nil {
			break
		}
		column, ok := b.Column(0).(*array.Int64)
		if !ok {
			return nil, fmt.Errorf("the tablet ids of %s are %s", table.Name, b.Column(0).DataType())
		}
		for _, id := range column.Values() {
			ids = append(ids, strconv.FormatInt(id, 10))
		}
	}
	if len(ids) == 0 {
		return nil, sqlstate.New(sqlstate.UndefinedTable, "the server lists no tablets of %s.%s", schema, table.Name)
	}
	return &Write{ID: uuid.NewString(), Tablets: strings.Join(ids, ","), BeganUnixMS: time.Now().UnixMilli()}, nil
}

// Retry controls the retries of a failed write.
type Retry struct {
	// Elapsed bounds the retries. Once it has passed since the first failure, the next failure is final.
	Elapsed time.Duration
	// Notify, if not nil, is called for each failure that is retried.
	Notify func(error)
	// Last is the last attempt that an earlier process has begun, nil for none.
	Last *Write
	// Begin, if not nil, is called before each attempt. Its error prevents the attempt.
	Begin func(Write) error
}

// maxWriteAttempts is how often the server lets a write be repeated.
const maxWriteAttempts = 100

// IngestOnce appends rows to an existing table, atomically and exactly once. It retries while the connection or the
// server fails. Each attempt dials and opens the rows again. It returns the number of rows stored.
func IngestOnce(ctx context.Context, dial func() (*Client, error), table Table, conflict Conflict, retry Retry, open func() (array.RecordReader, error)) (int64, error) {
	var write *Write
	if retry.Last != nil {
		next := *retry.Last
		next.Attempt++
		write = &next
	}
	var failed time.Time
	attempt := func() (int64, error) {
		n, err := ingestAttempt(ctx, dial, table, conflict, &write, retry.Begin, open)
		if err == nil {
			return n, nil
		}
		if failed.IsZero() {
			failed = time.Now()
		}
		if !MayRepeat(err) || ctx.Err() != nil || time.Since(failed) > retry.Elapsed {
			return 0, backoff.Permanent(err)
		}
		return 0, err
	}
	pauses := backoff.NewExponentialBackOff()
	pauses.InitialInterval, pauses.MaxInterval = 50*time.Millisecond, 5*time.Second
	return backoff.Retry(ctx, attempt, backoff.WithBackOff(pauses), backoff.WithMaxTries(maxWriteAttempts),
		backoff.WithMaxElapsedTime(0), backoff.WithNotify(func(err error, _ time.Duration) {
			if retry.Notify != nil {
				retry.Notify(err)
			}
		}))
}

func ingestAttempt(ctx context.Context, dial func() (*Client, error), table Table, conflict Conflict, write **Write, begin func(Write) error, open func() (array.RecordReader, error)) (n int64, err error) {
	c, err := dial()
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Close() }() // the write's outcome is what counts
	if *write == nil {
		*write, err = c.newWrite(ctx, table)
		if err != nil {
			return 0, err
		}
	}
	rows, err := open()
	if err != nil {
		return 0, err
	}
	defer rows.Release()
	if begin != nil {
		if err := begin(**write); err != nil {
			return 0, err
		}
	}
	n, err = c.ingest(ctx, table, Append, conflict, *write, rows)
	switch {
	case err == nil:
		return n, nil
	case sqlstate.CodeOf(err) == sqlstate.SerializationFailure:
		// Nothing was stored, and the table may have other tablets now. The server would have reported an unresolved
		// earlier attempt first.
		*write = nil
	default:
		(*write).Attempt++
	}
	return 0, err
}

// MayRepeat reports whether an error is retryable.
func MayRepeat(err error) bool {
	var gone *UnreachableError
	if errors.As(err, &gone) {
		return true
	}
	var failed *sqlstate.Error
	if !errors.As(err, &failed) {
		return false
	}
	switch failed.Code {
	case sqlstate.ConnectionFailure, sqlstate.CannotConnectNow, sqlstate.UnknownTxnOutcome, sqlstate.SerializationFailure, sqlstate.TooManyRequests:
		return true
	}
	return false
}
