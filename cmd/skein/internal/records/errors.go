package records

import (
	"errors"
	"fmt"
	"strings"

	"skein/cmd/skein/internal/records/registry"
	"skein/sqlstate"
)

func malformed(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.BadCopyFormat, format, args...)
}

// isOutage reports whether an error is the registry's fault, and not a record's.
func isOutage(err error) bool {
	_, ok := errors.AsType[*registry.Error](err)
	return ok
}

// withState returns the error of a record with a SQLSTATE and a message that SQL can store.
func withState(err error) *sqlstate.Error {
	coded, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		coded = malformed("%w", err)
	}
	out := *coded
	out.Message, out.Detail = validText(out.Message), validText(out.Detail)
	return &out
}

// placed says in which part of a record an error is.
func placed(err error, format string, args ...any) error {
	if err == nil || isOutage(err) {
		return err
	}
	out := withState(err)
	out.Message = fmt.Sprintf(format, args...) + ": " + out.Message
	return out
}

func validText(s string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(s, "\uFFFD"), "\x00", `\0`)
}
