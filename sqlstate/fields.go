package sqlstate

import (
	"errors"
	"slices"
	"strings"
)

// Fields describe an error to programs, so that they need not read its text.
type Fields struct {
	// OfRow says that the values of a row have caused the error. The statement may succeed without that row.
	OfRow  bool
	Reason Reason
	Object
}

// Object names what has refused a row. A foreign key belongs to the referencing table. Each name may be empty.
type Object struct {
	Table, Column string
	// Constraint may also name an index.
	Constraint string
}

// Reason says why a write has failed. It is empty if that is unknown, or has nothing to do with rows.
type Reason string

// The reasons that lie in a row.
const (
	BadValue        Reason = "value" // a conversion, a function or a limit has refused it
	NullValue       Reason = "not_null"
	FailedCheck     Reason = "check"
	FailedPolicy    Reason = "policy"
	DuplicateKey    Reason = "unique"
	MissingParent   Reason = "missing_parent"
	StillReferenced Reason = "still_referenced"
	// NarrowType says that the type which a column got from a JSON file cannot hold the value. Constraint lists the parts to widen.
	NarrowType Reason = "narrow_type"
	// An expression of the table cannot be computed for the row. The message may quote any value that it reads.
	InGenerated Reason = "generated_expression"
	InCheck     Reason = "check_expression"
	InIndex     Reason = "index_expression"
)

// The reasons that do not lie in a row.
const (
	// HeldKey says that another transaction is inserting the key that the detail quotes.
	HeldKey Reason = "held_key"
	// AnyRow says that a definition, a setting or a sequence fails, whatever the row holds.
	AnyRow Reason = "any_row"
)

// Because returns a copy with a reason.
func (e *Error) Because(reason Reason, o Object) *Error {
	c := *e
	c.Fields = Fields{OfRow: reason != HeldKey && reason != AnyRow, Reason: reason, Object: o}
	return &c
}

// OfRow reports whether the values of a row have caused an error, which may be nil.
func OfRow(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.OfRow
}

// InFunction marks the error of a function as that of the row which gave the arguments. The code does not matter,
// unless it describes the cluster, the transaction or the role. An error that has a reason keeps it.
func InFunction(err error) error {
	return withReason(err, BadValue, func(e *Error) bool { return e.Reason == "" && !e.Code.isOfEnvironment() })
}

// InWrite marks an error of a write, or of its parameters, as that of a row, if its code says that data is invalid or too large.
// An error that has a reason keeps it.
func InWrite(err error) error {
	return withReason(err, BadValue, func(e *Error) bool { return e.Reason == "" && e.Code.isOfData() })
}

// ForAnyRow marks an error that does not depend on the rows, whatever its code and reason.
func ForAnyRow(err error) error {
	return withReason(err, AnyRow, func(*Error) bool { return true })
}

// withReason keeps all of err in the chain of its result. err may be nil.
func withReason(err error, reason Reason, applies func(*Error) bool) error {
	e, ok := errors.AsType[*Error](err)
	if !ok || !applies(e) {
		return err
	}
	marked := e.Because(reason, e.Object)
	marked.cause = err
	return marked
}

func (c Code) inClass(classes ...string) bool {
	return slices.ContainsFunc(classes, func(class string) bool { return strings.HasPrefix(string(c), class) })
}

func (c Code) isOfData() bool {
	return c.inClass("21", "22", "23", "54") && c != SequenceLimitExceeded || c == GeneratedAlways
}

func (c Code) isOfEnvironment() bool {
	return c.inClass("08", "25", "28", "40", "53", "55", "57", "58") || c == InsufficientPrivilege || c == SequenceLimitExceeded || c == DataCorrupted
}
