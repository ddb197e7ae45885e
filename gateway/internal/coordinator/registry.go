package coordinator

import (
	"context"
	"sync"
	"time"

	"skein/gateway/auth"
	"skein/gateway/internal/retry"
	"skein/gateway/session"
	"skein/sqlstate"
)

// Registry holds the running statements by id, for listing and cancelling. It is safe for concurrent use.
type Registry struct {
	// History has the statements that have ended.
	History History
	limit   int

	mu      sync.Mutex
	running map[string]*RunningStatement
	parked  map[string]bool // running statements that wait for their clients, and do not count against limit
}

// RunningStatement is an entry of the Registry.
type RunningStatement struct {
	// ID identifies the statement to clients.
	ID   string
	text string
	// User is the user who runs it.
	User    string
	account string // see auth.Identity.Account
	// Started is when it began.
	Started time.Time
	// settings are those of its session when it began.
	settings *session.Settings
	cancel   context.CancelCauseFunc
	// attempt is the last attempt that was started, or nil.
	attempt *run
}

// errCancelledByUser is the cause of contexts cancelled on request.
var errCancelledByUser = sqlstate.New(sqlstate.QueryCanceled, "the query was cancelled on request")

// NewRegistry returns a Registry that allows limit statements at a time.
func NewRegistry(limit int) *Registry {
	return &Registry{limit: limit, running: make(map[string]*RunningStatement), parked: make(map[string]bool)}
}

// Start registers a statement and returns its context. The caller calls the
// returned function when the statement ends. Beyond the limit, Start fails with
// SQLSTATE 53400.
func (q *Registry) Start(ctx context.Context, id string, who auth.Identity, text string, settings *session.Settings) (context.Context, func(), error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.running)-len(q.parked) >= q.limit {
		return nil, nil, sqlstate.New(sqlstate.TooManyRequests, "%d statements are already running on this gateway", q.limit).
			WithHint("Retry when some of them have ended.")
	}
	if _, ok := q.running[id]; ok {
		return nil, nil, sqlstate.New(sqlstate.ObjectInUse, "query %s is already running", id)
	}
	ctx, cancel, release := statementContext(ctx, settings)
	q.running[id] = &RunningStatement{ID: id, User: who.User, account: who.Account(), text: text, settings: settings, Started: time.Now(), cancel: cancel}
	return ctx, func() {
		release()
		q.remove(id)
	}, nil
}

func (q *Registry) remove(id string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.running, id)
	delete(q.parked, id)
}

// statementContext derives a context that ends on cancel or at the statement timeout. The caller must call release.
func statementContext(parent context.Context, settings *session.Settings) (ctx context.Context, cancel context.CancelCauseFunc, release func()) {
	ctx, cancel = context.WithCancelCause(parent)
	stop := func() {}
	if settings.Timeout > 0 {
		ctx, stop = context.WithTimeoutCause(ctx, settings.Timeout, TimedOut(settings))
	}
	return ctx, cancel, func() {
		stop()
		cancel(nil)
	}
}

// VisibleTo reports whether who is the statement's user or a superuser.
func (r *RunningStatement) VisibleTo(who auth.Identity) bool {
	return who.Superuser || r.account == who.Account()
}

// TextFor returns the SQL text if who is the statement's user or a superuser, and a placeholder otherwise.
func (r *RunningStatement) TextFor(who auth.Identity) string {
	if r.VisibleTo(who) {
		return r.text
	}
	return "<insufficient privilege>"
}

// OfPostgreSQL reports whether a PostgreSQL client runs the statement.
func (r *RunningStatement) OfPostgreSQL() bool { return r.settings.PostgreSQL }

// Cancel cancels a statement and reports whether it was running.
func (q *Registry) Cancel(id string) bool {
	q.mu.Lock()
	r, ok := q.running[id]
	q.mu.Unlock()
	if ok {
		r.cancel(errCancelledByUser)
	}
	return ok
}

// CancelAs is Cancel on behalf of a user. Only superusers may cancel other users' statements (SQLSTATE 42501).
func (q *Registry) CancelAs(who auth.Identity, id string) (bool, error) {
	return q.CancelFor(who.Account(), who.Superuser, id)
}

// CancelFor is CancelAs for a result of auth.Identity.Account.
func (q *Registry) CancelFor(account string, superuser bool, id string) (bool, error) {
	q.mu.Lock()
	r, ok := q.running[id]
	q.mu.Unlock()
	if ok && !superuser && r.account != account {
		return false, ForeignStatement(id)
	}
	return q.Cancel(id), nil
}

// ForeignStatement is the error for a cancel of another user's statement.
func ForeignStatement(id string) error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, "statement %s belongs to another user", id).
		WithHint("Only that user or a superuser may cancel it.")
}

// attempt is the last attempt of a running statement, nil if there is none.
func (q *Registry) attempt(id string) *run {
	q.mu.Lock()
	defer q.mu.Unlock()
	if r, ok := q.running[id]; ok {
		return r.attempt
	}
	return nil
}

func (q *Registry) setAttempt(id string, attempt *run) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if r, ok := q.running[id]; ok {
		r.attempt = attempt
	}
}

// List returns the running statements in no particular order.
func (q *Registry) List() []RunningStatement {
	q.mu.Lock()
	defer q.mu.Unlock()
	out := make([]RunningStatement, 0, len(q.running))
	for _, r := range q.running {
		out = append(out, *r)
	}
	return out
}

// listPlanningAfter is how long a statement is bound or planned before it is listed as running. Most statements are
// planned sooner and are listed only once, under the id that they execute with.
const listPlanningAfter = 250 * time.Millisecond

// Planning runs f, which binds or plans a statement, under the statement timeout.
// If f is slow, the statement is listed and can be cancelled by its id.
func (q *Registry) Planning(ctx context.Context, id, text string, settings *session.Settings, identify func(context.Context) auth.Identity, f func(context.Context) error) error {
	ctx, cancel, release := statementContext(ctx, settings)
	defer release()
	started, listed := time.Now(), make(chan struct{})
	timer := time.AfterFunc(listPlanningAfter, func() {
		defer close(listed)
		who := identify(ctx)
		q.mu.Lock()
		defer q.mu.Unlock()
		q.running[id] = &RunningStatement{
			ID: id, User: who.User, account: who.Account(), text: text, settings: settings, Started: started, cancel: cancel,
		}
	})
	defer func() {
		if !timer.Stop() {
			<-listed
			q.remove(id)
		}
	}()
	err := f(ctx)
	if err == nil {
		err = ctx.Err()
	}
	return retry.Cause(ctx, err)
}
