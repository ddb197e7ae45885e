package compiler

import (
	"regexp"
	"time"

	"skein/gateway/internal/redact"
	"skein/internal/base/sqllex"
	"skein/sql"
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

// refused returns the Failure of a request that does not compile. After a syntax error, any string in the text could be
// a secret, so all strings are masked.
func refused(text string, began time.Time, err error) error {
	switch text = redact.Abridged(text); {
	case sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege: // The text has been parsed, so its secrets can be located reliably.
		text = redact.Statement(text)
	case sqllex.MayHoldPassword(text):
		text = hiddenStatement
	case sqlstate.CodeOf(err) == sqlstate.SyntaxError:
		text = sqllex.MaskStrings(text)
	}
	return &Failure{Text: text, Began: began, Err: err}
}

// Recorded returns the text of the error for the history. An error can quote its statement.
func (f *Failure) Recorded() string {
	switch {
	case f.Text == hiddenStatement:
		return "refused with SQLSTATE " + string(sqlstate.CodeOf(f.Err))
	case sqlstate.CodeOf(f.Err) == sqlstate.SyntaxError:
		return sqllex.MaskStrings(f.Err.Error())
	}
	return f.Err.Error()
}

// listed returns the text that the list of running statements shows while a statement is bound.
func listed(s *sql.Statement, text string) string {
	if mayDefine(s) && s.Tree.GetExplainStmt() == nil && s.Tree.GetCreateStmt() == nil && sqllex.MayHoldPassword(redact.Abridged(text)) {
		return hiddenStatement
	}
	return text
}

// withoutPassword replaces a syntax error whose message could repeat a password, because clients log errors.
func withoutPassword(text string, err error) error {
	e, ok := err.(*sqlstate.Error)
	if ok && redact.IsLong(text) {
		if e.Code != sqlstate.SyntaxError {
			return err
		}
		text = redact.Abridged(statementAt(text, e.Position))
	}
	if ok && sqllex.MayHoldPassword(text) && !isQuery.MatchString(text) && !setsLimit.MatchString(text) {
		return sqlstate.New(e.Code, "syntax error in "+hiddenStatement).At(e.Position).
			WithHint("A password is set with CREATE USER or ALTER USER name PASSWORD 'text'.")
	}
	return err
}

// statementAt returns the statement of a request that has a 1-based character position.
func statementAt(request string, position int) string {
	at := 0
	for at = range request {
		if position--; position <= 0 {
			break
		}
	}
	lexer, start := sqllex.New(request), 0
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		if t.Text == ";" && t.Start >= at {
			return request[start:t.Start]
		} else if t.Text == ";" {
			start = t.End()
		}
	}
	return request[start:]
}

// isQuery matches a single statement that only reads or changes rows.
var isQuery = regexp.MustCompile(`(?is)^\s*(select|from|with|insert|update|delete|merge)\b[^;]*;?\s*$`)

// setsLimit matches a single statement that gives a role a number, with or without a unit.
var setsLimit = regexp.MustCompile(`(?i)^\s*alter\s+(role|user)\s+\S+\s+(set\s+(max_\w+|\w+_timeout|work_mem|skein\.\w+|cpu_weight)\s*(=|to\b)|connection\s+limit)\s*-?[\d.]+\s*[a-z]{0,3}\s*;?\s*$`)
