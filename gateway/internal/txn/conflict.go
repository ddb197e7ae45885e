package txn

import (
	"errors"
	"fmt"

	"skein/catalog"
	"skein/sqlstate"
)

type conflict struct{ error }

func (e conflict) Unwrap() error { return e.error }

// Conflict marks an error that a newer snapshot avoids, because another transaction has committed.
func Conflict(err error) error { return conflict{err} }

// IsConflict reports whether err was marked by Conflict.
func IsConflict(err error) bool { return errors.As(err, new(conflict)) }

// ConcurrentUpdate returns the Conflict of a statement whose row was changed after its snapshot.
func ConcurrentUpdate(table *catalog.Table) error {
	return Conflict(sqlstate.New(sqlstate.SerializationFailure, "could not serialize access to %q due to concurrent update", table.Name).
		WithHint("Roll back, and run the transaction again.").Because(sqlstate.ConcurrentChange, sqlstate.Object{}))
}

// ConcurrentInsert is ConcurrentUpdate for an upsert whose key was inserted after its snapshot. Its chain has ErrKeyTaken.
func ConcurrentInsert(table *catalog.Table) error { return keyTaken{ConcurrentUpdate(table)} }

// ErrKeyTaken is in the chain of error 23505, or of a Conflict, if a key of the statement was inserted after the snapshot.
var ErrKeyTaken = errors.New("the key was inserted after the snapshot")

type keyTaken struct{ error }

func (e keyTaken) Unwrap() []error { return []error{e.error, ErrKeyTaken} }

// alsoTaken returns a Conflict that takes precedence over the error of a duplicate key, which may be nil. It keeps the
// ErrKeyTaken of that error.
func alsoTaken(conflict, duplicate error) error {
	if IsConflict(conflict) && errors.Is(duplicate, ErrKeyTaken) {
		return keyTaken{conflict}
	}
	return conflict
}

// TooNew returns the Conflict of a statement whose relation was defined after its snapshot.
func TooNew(relation *catalog.Table) error {
	return Conflict(sqlstate.New(sqlstate.SerializationFailure, "%s %s was created, replaced or altered after the transaction's snapshot", relation.Kind(), relation.QualifiedName()).
		WithHint("Roll back, and run the transaction again."))
}

func errChanged(table *catalog.Table, how string) error {
	return sqlstate.New(sqlstate.SerializationFailure, "table %s %s after the transaction wrote to it or locked its rows", table.QualifiedName(), how).
		WithHint("Roll back, and run the transaction again.")
}

// describeCause returns the detail of an error that another one has caused.
func describeCause(err error) string {
	if cause := (*sqlstate.Error)(nil); errors.As(err, &cause) {
		return fmt.Sprintf("Cause: %s (%s).", cause.Message, cause.Code)
	}
	return fmt.Sprintf("Cause: %v.", err)
}
