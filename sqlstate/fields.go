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
	// Limit is the size of the exhausted budget, such as "64.0 MiB", if the reason is QueryMemory, QuerySpill or UserMemory.
	Limit string
}

// Object names what has refused a row. A foreign key belongs to the referencing table. Each name may be empty.
type Object struct {
	Table, Column string
	// Constraint may also name an index.
	Constraint string
}

// Reason says why a statement has failed, where programs need more than the SQLSTATE. It is empty otherwise.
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

// The reasons that lie in the circumstances of a statement. The same statement may succeed at another time.
const (
	// ConcurrentChange says that another transaction has changed or locked a row or a key. HeldKey is a special case of it.
	ConcurrentChange Reason = "concurrent_change"
	// ResultChanged says that the types of a prepared statement differ from those that its client was told.
	ResultChanged Reason = "result_changed"
	// The query has exhausted its own budget, as opposed to the node's. Limit is the size of that budget.
	QueryMemory Reason = "query_memory"
	QuerySpill  Reason = "query_spill"
	// The statement has scanned, or has fetched from the bucket, more bytes than its user may.
	QueryScan  Reason = "query_scan"
	QueryFetch Reason = "query_fetch"
	// UserMemory says that the queries of the user together have exhausted the user's budget. Limit is its size.
	UserMemory Reason = "user_memory"
	// ShuttingDown says that a worker has refused a request because it stops.
	ShuttingDown Reason = "shutting_down"
)

func (r Reason) isOfCircumstances() bool {
	return r == ConcurrentChange || r == ResultChanged || r == QueryMemory || r == QuerySpill || r == UserMemory || r == QueryScan || r == QueryFetch ||
		r == ShuttingDown
}

// Because returns a copy with a reason.
func (e *Error) Because(reason Reason, o Object) *Error {
	ofRow := reason != HeldKey && reason != AnyRow && !reason.isOfCircumstances()
	c := *e
	c.Fields = Fields{OfRow: ofRow, Reason: reason, Object: o}
	return &c
}

// About returns a copy that names an object. The reason stays as it is.
func (e *Error) About(o Object) *Error {
	c := *e
	c.Object = o
	return &c
}

// ReasonOf returns the reason of the first Error in err's chain, and "" if there is none.
func ReasonOf(err error) Reason {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Reason
	}
	return ""
}

// inheritedFields returns the fields that a new error takes from its cause, which may be nil. An error that only adds
// context to its cause has the same code, and arises from the same circumstances.
func inheritedFields(code Code, cause error) Fields {
	if e, ok := errors.AsType[*Error](cause); ok && e.Code == code && e.Reason.isOfCircumstances() {
		return e.Fields
	}
	return Fields{}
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

// ForAnyRow marks an error that does not depend on the rows, whatever its code. It replaces any reason, except one
// that lies in the circumstances.
func ForAnyRow(err error) error {
	return withReason(err, AnyRow, func(e *Error) bool { return !e.Reason.isOfCircumstances() })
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
