package mirror

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// recopyHint ends the errors after which only a new copy of all tables can help.
const recopyHint = "Run the command once with --recopy to copy the tables again, or with --drop to remove the mirror. Until then PostgreSQL keeps its WAL for the slot."

var (
	// errRestart makes Run reconnect and restart from the stored state.
	errRestart = errors.New("starting again")
	// errReplay rolls back the open transaction, and replays the stream from the stored position.
	errReplay = errors.New("reading the stream again")
	// errChanged means that a table's definition has changed since it was read.
	errChanged = errors.New("the table was altered, truncated or dropped just now")
)

// outdatedError means that the stream cannot bring a table up to date.
type outdatedError string

func (e outdatedError) Error() string { return string(e) }

func needsCopy(format string, args ...any) error { return outdatedError(fmt.Sprintf(format, args...)) }

func isOutdated(err error) bool {
	_, ok := errors.AsType[outdatedError](err)
	return ok
}

// partialError is an outdatedError after which a copy of some partitions may suffice.
type partialError struct {
	outdatedError
	truncated []uint32 // partitions, according to the stream
}

func (e partialError) Unwrap() error { return e.outdatedError }

func needsPartialCopy(format string, args ...any) error {
	return partialError{outdatedError: outdatedError(fmt.Sprintf(format, args...))}
}

// tableErrors holds the errors of single tables, by entry id. The other tables continue.
type tableErrors map[string]error

func (e tableErrors) Error() string { return errors.Join(slices.Collect(maps.Values(e))...).Error() }

// asTableError attributes err to one table, unless err is transient.
func asTableError(e *entry, err error) error {
	if err == nil || transient(err) {
		return err
	}
	return tableErrors{e.ID: err}
}

// withReaderHint replaces Skein's hint to use CASCADE, which a user cannot apply to a mirrored table.
func withReaderHint(err error) error {
	if e, ok := errors.AsType[*sqlstate.Error](err); ok && e.Code == sqlstate.DependentObjects {
		return sqlstate.New(e.Code, "%s", e.Message).WithHint("Drop or replace that object in Skein.")
	}
	return err
}

// postponed reports whether a table must be read later, because the application has just altered it or holds a lock on
// it.
func postponed(err error) bool { return errors.Is(err, errChanged) || pgsource.Locked(err) }

// transient reports whether a retry may succeed. An unclassified error, such as a network failure, counts as transient.
func transient(err error) bool {
	if errors.Is(err, errRestart) || client.MayRepeat(err) {
		return true
	}
	if code := pgsource.Code(err); code != "" {
		return strings.HasPrefix(string(code), "08") || slices.Contains([]sqlstate.Code{"57P01", "57P02", "57P03", "53300", "55006", "40001", "40P01", "25P03"}, code)
	}
	if e, ok := errors.AsType[*sqlstate.Error](err); ok {
		return slices.Contains([]sqlstate.Code{sqlstate.Deadlock, sqlstate.SessionExpired, sqlstate.IdleTransaction, sqlstate.FailedTransaction,
			sqlstate.DiskFull, sqlstate.AdminShutdown}, e.Code)
	}
	_, tables := errors.AsType[tableErrors](err)
	return !tables && !isOutdated(err) && !errors.Is(err, errChanged)
}
