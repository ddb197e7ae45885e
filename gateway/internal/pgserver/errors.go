package pgserver

import (
	"context"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/sqlstate"
)

const successfulCompletion sqlstate.Code = "00000"

// resultChanged begins the message after which drivers prepare a statement again.
const resultChanged = "cached plan must not change result type"

// errorResponse returns the message for an error.
func errorResponse(severity string, e *sqlstate.Error) *pgproto3.ErrorResponse {
	m := &pgproto3.ErrorResponse{
		Severity: severity, SeverityUnlocalized: severity, Code: string(e.Code),
		Message: sendable(e.Message), Detail: sendable(e.Detail), Hint: sendable(e.Hint), Position: int32(e.Position),
	}
	switch {
	case e.Code == sqlstate.FeatureNotSupported && strings.HasPrefix(e.Message, resultChanged):
		m.Routine = "RevalidateCachedQuery" // Drivers use this field to distinguish the error from others with the same SQLSTATE.
	case strings.HasPrefix(m.Code, "23"):
		nameObjects(m)
	}
	return m
}

// sendable makes a text valid UTF-8 without NUL, which would end its field.
func sendable(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", `\0`)
}

var namedObject = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\b(constraint|table|relation|column) ("(?:[^"\\]|\\.)*")`)
})

// nameObjects fills the fields that name the objects of a violated constraint. The error may come from a worker, so the
// names must be parsed from its message. If the message names two tables, the constraint belongs to the second.
func nameObjects(m *pgproto3.ErrorResponse) {
	fields := map[string]*string{"constraint": &m.ConstraintName, "table": &m.TableName, "relation": &m.TableName, "column": &m.ColumnName}
	for _, found := range namedObject().FindAllStringSubmatch(m.Message, -1) {
		if name, err := strconv.Unquote(found[2]); err == nil {
			*fields[found[1]] = sendable(name)
		}
	}
}

// notify sends a notice of severity NOTICE or WARNING, unless client_min_messages excludes it.
func (c *conn) notify(ctx context.Context, severity string, e *sqlstate.Error) {
	if settings, err := c.engine.CurrentSettings(ctx); err != nil || settings.Sends(strings.ToLower(severity)) {
		c.out.send((*pgproto3.NoticeResponse)(errorResponse(severity, e)))
	}
}
