package compiler

import (
	"strings"
	"time"

	"skein/sqlstate"
)

// Failure is an error with the statement that has caused it, for the logs and the history.
type Failure struct {
	// ID is that of the statement, or "" if it was refused before it ran.
	ID    string
	Text  string // without passwords
	Began time.Time
	Err   error
}

func (f *Failure) Error() string { return f.Err.Error() }
func (f *Failure) Unwrap() error { return f.Err }

const hiddenStatement = "a statement that may hold a password"

func mayHoldPassword(text string) bool {
	upper := strings.ToUpper(text)
	return strings.Contains(upper, "PASSWORD") && (strings.Contains(upper, "USER") || strings.Contains(upper, "ROLE") || strings.Contains(upper, "GROUP"))
}

// refused returns the Failure of a request that does not compile.
func refused(text string, began time.Time, err error) error {
	if mayHoldPassword(text) {
		text = hiddenStatement
	}
	return &Failure{Text: text, Began: began, Err: err}
}

// withoutPassword replaces a syntax error, whose message could repeat a password.
func withoutPassword(text string, err error) error {
	if e, ok := err.(*sqlstate.Error); ok && mayHoldPassword(text) {
		return sqlstate.New(e.Code, "syntax error in "+hiddenStatement).At(e.Position)
	}
	return err
}
