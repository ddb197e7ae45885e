// Package sqlstate defines the error type that reaches users. An error has one of PostgreSQL's SQLSTATE codes, and says
// what happened, where, and what to do about it.
//
// The package is at the bottom of the import order and of Skein's packages it imports only errtext. Package flightproto
// carries these errors over gRPC.
package sqlstate

import (
	"errors"
	"fmt"
	"strings"
)

// Code is a five-character SQLSTATE.
type Code string

// The codes that Skein raises, with PostgreSQL's meaning.
const (
	FeatureNotSupported     Code = "0A000"
	ConnectionMissing       Code = "08003"
	ConnectionFailure       Code = "08006"
	ProtocolViolation       Code = "08P01"
	CardinalityViolation    Code = "21000"
	StringTooLong           Code = "22001"
	NumericOutOfRange       Code = "22003"
	InvalidDatetime         Code = "22007"
	DatetimeOverflow        Code = "22008"
	InvalidZoneDisplacement Code = "22009"
	IntervalFieldOverflow   Code = "22015"
	DivisionByZero          Code = "22012"
	InvalidSampleRepeat     Code = "2202G"
	InvalidSampleArgument   Code = "2202H"
	InvalidEscape           Code = "22025"
	InvalidParameter        Code = "22023"
	InvalidNtileArgument    Code = "22014"
	InvalidNthArgument      Code = "22016"
	InvalidLogArgument      Code = "2201E"
	InvalidPowerArgument    Code = "2201F"
	InvalidLimit            Code = "2201W"
	InvalidOffset           Code = "2201X"
	ArraySubscript          Code = "2202E"
	NullValueNotAllowed     Code = "22004"
	DataException           Code = "22000"
	InvalidText             Code = "22P02"
	InvalidBinary           Code = "22P03"
	InvalidByteSequence     Code = "22021"
	BadCopyFormat           Code = "22P04"
	NotNullViolation        Code = "23502"
	ForeignKeyViolation     Code = "23503"
	UniqueViolation         Code = "23505"
	CheckViolation          Code = "23514"
	InvalidCursorState      Code = "24000"
	ActiveTransaction       Code = "25001"
	ReadOnlyTransaction     Code = "25006"
	NoActiveTransaction     Code = "25P01"
	FailedTransaction       Code = "25P02"
	IdleTransaction         Code = "25P03"
	InvalidCursorName       Code = "34000"
	InvalidSavepoint        Code = "3B001"
	Deadlock                Code = "40P01"
	LockNotAvailable        Code = "55P03"
	InvalidAuthorization    Code = "28000"
	InvalidGrant            Code = "0LP01"
	InvalidPassword         Code = "28P01"
	DependentObjects        Code = "2BP01"
	SerializationFailure    Code = "40001"
	UnknownTxnOutcome       Code = "40003"
	InsufficientPrivilege   Code = "42501"
	SyntaxError             Code = "42601"
	InvalidColumnReference  Code = "42P10"
	InvalidRecursion        Code = "42P19"
	AmbiguousColumn         Code = "42702"
	UndefinedColumn         Code = "42703"
	UndefinedFunction       Code = "42883"
	UndefinedTable          Code = "42P01"
	UndefinedParameter      Code = "42P02"
	UndefinedObject         Code = "42704"
	DuplicateObject         Code = "42710"
	InvalidSchemaName       Code = "3F000"
	DuplicateSchema         Code = "42P06"
	DuplicateCursor         Code = "42P03"
	InvalidCursorDefinition Code = "42P11"
	DuplicateTable          Code = "42P07"
	DuplicateColumn         Code = "42701"
	DuplicateAlias          Code = "42712"
	AmbiguousAlias          Code = "42P09"
	GroupingError           Code = "42803"
	WindowingError          Code = "42P20"
	DatatypeMismatch        Code = "42804"
	InvalidForeignKey       Code = "42830"
	CannotCoerce            Code = "42846"
	InvalidTableDefinition  Code = "42P16"
	InvalidObjectDefinition Code = "42P17"
	InvalidCatalogName      Code = "3D000"
	InvalidName             Code = "42602"
	NameTooLong             Code = "42622"
	IndeterminateDatatype   Code = "42P18"
	WrongObjectType         Code = "42809"
	GeneratedAlways         Code = "428C9"
	SequenceLimitExceeded   Code = "2200H"
	ReservedName            Code = "42939"
	AmbiguousFunction       Code = "42725"
	DuplicateFunction       Code = "42723"
	InvalidFunction         Code = "42P13"
	DiskFull                Code = "53100"
	OutOfMemory             Code = "53200"
	TooManyConnections      Code = "53300"
	TooManyRequests         Code = "53400"
	ProgramLimitExceeded    Code = "54000"
	ObjectNotInState        Code = "55000"
	ObjectInUse             Code = "55006"
	CannotChangeSetting     Code = "55P02"
	AmbiguousText           Code = "55S01" // Skein's own. The gateway surveys the text's column, and runs the statement again.
	QueryCanceled           Code = "57014"
	AdminShutdown           Code = "57P01"
	CannotConnectNow        Code = "57P03"
	SessionExpired          Code = "57P05"
	IOError                 Code = "58030"
	UndefinedFile           Code = "58P01"
	DuplicateFile           Code = "58P02"
	StackedDiagnostics      Code = "0Z002"
	CaseNotFound            Code = "20000"
	ErrorInAssignment       Code = "22005"
	InvalidTransactionEnd   Code = "2D000"
	MissingReturn           Code = "2F005"
	StatementTooComplex     Code = "54001"
	RaiseException          Code = "P0001"
	NoDataFound             Code = "P0002"
	TooManyRows             Code = "P0003"
	AssertFailure           Code = "P0004"
	InternalError           Code = "XX000"
	DataCorrupted           Code = "XX001"
)

// Error is an error with a SQLSTATE.
type Error struct {
	Code    Code
	Message string // one line: what happened, naming the object
	Detail  string // where or why, optional
	Hint    string // what to do, optional
	// Position is the 1-based character in the statement text, 0 if unknown.
	Position int
	// Where names the lines of the routines that were running, innermost first. It is empty outside routines.
	Where string
	Fields
	cause error
}

// New returns an error with a formatted message. As with fmt.Errorf, a %w verb
// makes its operand the cause.
func New(code Code, format string, args ...any) *Error {
	shortenTexts(args)
	wrapped := fmt.Errorf(format, args...)
	cause := errors.Unwrap(wrapped)
	return &Error{Code: code, Message: wrapped.Error(), Fields: inheritedFields(code, cause), cause: cause}
}

// WithHint returns a copy with a hint.
func (e *Error) WithHint(format string, args ...any) *Error {
	c := *e
	c.Hint = fmt.Sprintf(format, args...)
	return &c
}

// WithDetail returns a copy with a detail.
func (e *Error) WithDetail(format string, args ...any) *Error {
	c := *e
	c.Detail = fmt.Sprintf(format, args...)
	return &c
}

// At returns a copy with a 1-based position in the statement text.
func (e *Error) At(position int) *Error {
	c := *e
	c.Position = position
	return &c
}

// Error formats the error on one line.
func (e *Error) Error() string {
	s := e.Message + " (SQLSTATE " + string(e.Code)
	if e.Position > 0 {
		s += fmt.Sprintf(", at character %d", e.Position)
	}
	s += ")"
	if e.Detail != "" {
		s += ". " + e.Detail
	}
	if e.Where != "" {
		s = strings.TrimSuffix(s, ".") + ". " + e.whereOnOneLine()
	}
	if e.Hint != "" {
		s = strings.TrimSuffix(s, ".") + ". Hint: " + e.Hint
	}
	return s
}

func (e *Error) whereOnOneLine() string {
	return "Context: " + strings.ReplaceAll(e.Where, "\n", ", from ")
}

// WithWhereInDetail returns a copy for a protocol that has no field for Where. The copy has the same text.
func (e *Error) WithWhereInDetail() *Error {
	c := *e
	if e.Where == "" {
		return &c
	}
	c.Detail, c.Where = e.whereOnOneLine(), ""
	if e.Detail != "" {
		c.Detail = strings.TrimSuffix(e.Detail, ".") + ". " + c.Detail
	}
	return &c
}

// Unwrap returns the cause, if any.
func (e *Error) Unwrap() error { return e.cause }

// CodeOf returns the code of the first Error in err's chain, InternalError for
// other errors and "" for nil.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	var e *Error
	if errors.As(err, &e) {
		return e.Code
	}
	return InternalError
}
