package statement

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/sqlstate"
)

// statementSettings is the sessionfn.Source of one statement. It changes settings in the session's transaction.
type statementSettings struct {
	sessions *sessionctx.Manager
	// changeIn replaces the session's transaction for the statements of a routine.
	changeIn *txn.Transaction

	mu       sync.Mutex
	settings *session.Settings // as the statement sees them
	shown    bool              // settings is already the statement's private copy, from Shown
	before   *session.Settings // the session's settings before the first non-local change, or nil
	// The keys of batchReads and writes are lower-case names. Beyond maxBatchReads, the key "" stands for all names.
	batchReads map[string]bool
	writes     map[string]int
}

// maxBatchReads bounds statementSettings.batchReads.
const maxBatchReads = 2000

// checkOrder fails if one row may set a value for the next row to read. Each expression runs for a whole batch at once,
// so the next row would not see the value.
func (s *statementSettings) checkOrder(name string) error {
	if s.writes[name] > 1 && (s.batchReads[name] || s.batchReads[""]) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "changing and reading the setting %q in each of several rows is not supported", name).
			WithHint("Use a window function, or a statement for each row.")
	}
	return nil
}

// own returns the settings that the statement may modify. The caller holds mu.
func (s *statementSettings) own(ctx context.Context) (*session.Settings, error) {
	if !s.shown {
		in, err := s.sessions.Session(ctx)
		if err != nil {
			return nil, err
		}
		s.settings, s.shown = s.sessions.Shown(ctx, in, s.settings), true
	}
	return s.settings, nil
}

func (s *statementSettings) Setting(ctx context.Context, name string, batch bool) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if key := strings.ToLower(name); batch {
		if s.batchReads == nil {
			s.batchReads = map[string]bool{}
		}
		s.batchReads[key] = true
		if len(s.batchReads) > maxBatchReads {
			s.batchReads = map[string]bool{"": true}
		}
		if err := s.checkOrder(key); err != nil {
			return "", err
		}
	}
	settings, err := s.own(ctx)
	if err != nil {
		return "", err
	}
	one, err := settings.Show(name)
	return one.Value, err
}

func (s *statementSettings) SetConfig(ctx context.Context, name string, text *string, local bool) (_ string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change := sessionctx.Change{Name: name, Local: local}
	if text != nil {
		change.Values, err = session.Values(name, *text)
		if err != nil {
			return "", err
		}
	}
	if known, _ := session.Name(name); slices.Contains([]string{session.IsolationSetting, session.ReadOnlySetting}, known) {
		return "", sqlstate.New(sqlstate.ActiveTransaction, "%s cannot change while a statement runs", known).WithHint("Use SET TRANSACTION.")
	}
	in, err := s.sessions.Require(ctx, "set_config")
	if err != nil {
		return "", err
	}
	if s.before == nil && !local {
		s.before = in.Settings()
	}
	changed, err := s.sessions.Change(ctx, s.changeIn, in, change)
	if err == nil {
		s.settings, s.shown = new(*s.settings), false
		err = s.settings.Reset(name, changed)
	}
	if err != nil {
		return "", err
	}
	if s.writes == nil {
		s.writes = map[string]int{}
	}
	key := strings.ToLower(name)
	s.writes[key]++
	one, err := s.sessions.Shown(ctx, in, changed).Show(name)
	return one.Value, cmp.Or(err, s.checkOrder(key))
}

// Mark implements sessionfn.Repeater. A retry that starts from the same values sets the same values again.
func (s *statementSettings) Mark() (rewind func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	settings, shown, writes := s.settings, s.shown, maps.Clone(s.writes)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.settings, s.shown, s.writes = settings, shown, writes
	}
}

// undo reverts the changes of a failed statement. Under PostgreSQL's rules, the transaction's rollback does that.
func (s *statementSettings) undo(ctx context.Context, t *txn.Transaction) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.before == nil || t.FollowsPostgreSQL() {
		return
	}
	if in, _ := s.sessions.Session(ctx); in != nil { // An ended session needs no settings.
		_ = in.Change(func(to *session.Settings) error { *to = *s.before; return nil })
	}
}
