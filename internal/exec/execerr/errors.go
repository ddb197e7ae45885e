package execerr

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/usage"
	"skein/sqlstate"
)

// CheckOrdinals returns a Malformed error if a column ordinal is outside the schema.
// what names the columns in the message.
func CheckOrdinals(what string, columns []int, schema *arrow.Schema) error {
	for _, c := range columns {
		if c < 0 || c >= schema.NumFields() {
			return Malformed("%s column %d is not one of the input's %d", what, c, schema.NumFields())
		}
	}
	return nil
}

// Malformed returns the internal error for an invalid plan fragment.
func Malformed(format string, args ...any) error {
	return sqlstate.New(sqlstate.InternalError, "malformed plan fragment: "+format, args...)
}

// Internalf returns a formatted internal error (XX000).
func Internalf(format string, args ...any) error {
	return sqlstate.New(sqlstate.InternalError, format, args...)
}

// Canceled is Ended, and a yield point of the CPU scheduler. Operators call it for each batch and
// in long loops. The caller must hold no lock that another query needs.
func Canceled(ctx context.Context) error {
	usage.Yield(ctx)
	return Ended(ctx)
}

// Ended returns nil while ctx is active. Afterwards it returns the context's cause if
// that has a SQLSTATE, and a query-canceled error otherwise.
func Ended(ctx context.Context) error {
	if ctx.Err() == nil {
		return nil
	}
	cause := context.Cause(ctx)
	var known *sqlstate.Error
	if errors.As(cause, &known) {
		return cause
	}
	if errors.Is(cause, context.DeadlineExceeded) {
		return sqlstate.New(sqlstate.QueryCanceled, "the query exceeded its time limit: %w", cause)
	}
	return sqlstate.New(sqlstate.QueryCanceled, "the query was canceled: %w", cause)
}
