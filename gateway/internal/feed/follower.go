package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/catalog"
	"skein/gateway/auth"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/base/hlc"
	"skein/internal/base/sqllex"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// follower is one stream.
type follower struct {
	cfg     *Config
	request Request
	to      flight.DataStreamWriter

	login    *metastore.User // nil if the gateway authenticates nobody
	table    catalog.TableID
	policies []string // the digests of those that choose the rows
	resolved time.Time
	columns  *arrow.Schema // of the first query
	out      *writer
}

func (f *follower) run(ctx context.Context) error {
	if id, ok := auth.FromContext(ctx); ok {
		u, _ := f.cfg.Cluster.Current().Meta.User(id.User)
		u.Name, u.Superuser = id.User, id.Superuser
		f.login = &u
	}
	err := f.start(ctx)
	for err == nil {
		err = f.advance(ctx, hlc.TimeOf(f.cfg.Cluster.Clock.Now()))
		if ended, ok := errors.AsType[*compiler.EndedError](err); ok && ended.Last.After(f.resolved) {
			err = cmp.Or(f.advance(ctx, ended.Last), err)
		}
		if err == nil {
			retry.Sleep(ctx, time.Duration(cmp.Or(f.request.IntervalMS, defaultIntervalMS))*time.Millisecond)
			err = ctx.Err()
		}
	}
	if e, ok := errors.AsType[*sqlstate.Error](err); ok && e.Position != 0 {
		e.Position = 0 // The client has not written the query.
	}
	// If the user has changed while a query ran, that change is the cause of the query's error.
	return cmp.Or(f.checkLogin(ctx), err)
}

// start finds the table and the time of the request, and sends the copy.
func (f *follower) start(ctx context.Context) error {
	after := sqllex.QuoteString(cmp.Or(f.request.After, "-0s"))
	empty, err := f.compile(ctx, fmt.Sprintf("SELECT * FROM skein.changes(%s, %s, %[2]s)", sqllex.QuoteString(f.request.Table), after))
	if err != nil {
		return err
	}
	f.table, f.resolved = empty.Changes().ID, hlc.TimeOf(empty.Changes().AsOf)
	f.policies = empty.PolicyDigests()
	if !f.request.Copy {
		return nil
	}
	name := sqllex.QuoteName(sqllex.SplitName(f.request.Table)...)
	rows, err := f.compile(ctx, fmt.Sprintf("SELECT 'insert'::text, %s::timestamptz, * FROM %s AS OF SYSTEM TIME %[1]s", timeLiteral(f.resolved), name))
	if err != nil {
		return err
	}
	if rows.Schema().NumFields() != empty.Schema().NumFields() { // Only the owner still reads a dropped column.
		return sqlstate.New(sqlstate.SerializationFailure, "the columns of table %s have changed while the stream began", f.request.Table).WithHint("Follow the table again.")
	}
	return f.send(ctx, empty.Schema(), rows, f.resolved)
}

// advance sends the changes up to a time, and then that time as a resolved timestamp.
func (f *follower) advance(ctx context.Context, upTo time.Time) error {
	st, err := f.compile(ctx, fmt.Sprintf("SELECT * FROM skein.changes(%s, %s, %s) ORDER BY 2, 1", sqllex.QuoteString(f.request.Table), timeLiteral(f.resolved), timeLiteral(upTo)))
	if err != nil {
		return err
	}
	if st.Changes().ID != f.table {
		return sqlstate.New(sqlstate.ObjectNotInState, "the name %s now means table %s, and not the table that was followed", f.request.Table, st.Changes().QualifiedName()).
			WithHint("Name the table with its schema. " + resume)
	}
	return f.send(ctx, st.Schema(), st, upTo)
}

// compile checks the login after the binding, which has used metadata that is no newer.
func (f *follower) compile(ctx context.Context, text string) (*compiler.Statement, error) {
	st, err := f.cfg.Compiler.Compile(ctx, txn.Env{}, text)
	return st, cmp.Or(f.checkLogin(ctx), err)
}

// checkLogin fails if the login that began the stream is no longer valid.
func (f *follower) checkLogin(ctx context.Context) error {
	if f.login == nil {
		return nil
	}
	return cmp.Or(auth.CheckLogin(f.cfg.Cluster.Current().Meta, *f.login), f.cfg.Cluster.Signer.Caller(ctx).CheckExpiry(walltime.Now()))
}

// send runs a query whose rows are in commit order, and then sends a resolved timestamp.
func (f *follower) send(ctx context.Context, columns *arrow.Schema, st *compiler.Statement, upTo time.Time) error {
	if !slices.Equal(st.PolicyDigests(), f.policies) { // A changed policy adds or removes visible rows without a write.
		return sqlstate.New(sqlstate.ObjectNotInState, "the row-level security of table %s has changed after %s", f.request.Table, catalog.TimeText(f.resolved)).
			WithHint("Follow the table again with a copy.")
	}
	q, err := f.cfg.Executor.Plan(ctx, nil, st, nil)
	if err != nil {
		return err
	}
	if q.InTransaction() {
		return sqlstate.New(sqlstate.ActiveTransaction, "a table cannot be followed inside a transaction").WithHint("End the transaction, or use another connection.")
	}
	same := func(a, b arrow.Field) bool { return a.Name == b.Name && arrow.TypeEqual(a.Type, b.Type) }
	q.Repeated = f.out != nil
	if !q.Repeated {
		f.columns, f.out = columns, newWriter(f.to, columns)
	} else if !slices.EqualFunc(f.columns.Fields(), columns.Fields(), same) {
		return sqlstate.New(sqlstate.ObjectNotInState, "the columns of table %s have changed after %s", f.request.Table, catalog.TimeText(f.resolved)).
			WithHint("Change the columns of your copy alike. " + resume)
	}
	// No gateway may see a resolved timestamp as being in the future.
	f.cfg.Cluster.Clock.AwaitVisible(ctx, hlc.TimestampOf(upTo))
	if err := f.cfg.Executor.Batches(ctx, q, f.out.write); err != nil {
		return err
	}
	f.resolved = upTo
	return f.out.resolve(upTo.UnixMicro())
}

func timeLiteral(t time.Time) string { return sqllex.QuoteString(catalog.TimeText(t)) }
