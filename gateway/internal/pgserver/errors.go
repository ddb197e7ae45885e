package pgserver

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/internal/base/notice"
	"skein/sqlstate"
)

const successfulCompletion sqlstate.Code = "00000"

// errorResponse returns the message for an error.
func errorResponse(severity string, e *sqlstate.Error) *pgproto3.ErrorResponse {
	m := &pgproto3.ErrorResponse{
		Severity: severity, SeverityUnlocalized: severity, Code: string(e.Code),
		Message: sendable(e.Message), Detail: sendable(e.Detail), Hint: sendable(e.Hint), Position: int32(e.Position),
		Where: sendable(e.Where),
	}
	if e.Code == sqlstate.FeatureNotSupported && e.Reason == sqlstate.ResultChanged {
		m.Routine = "RevalidateCachedQuery" // Drivers use this field to distinguish the error from others with the same SQLSTATE.
	}
	object := e.Object
	if object == (sqlstate.Object{}) && strings.HasPrefix(m.Code, "23") {
		// The released format of plans carries only the message of a violation that a plan raises, as in a cast to a domain.
		object = sqlstate.ParseObject(e.Message)
	}
	m.TableName, m.ColumnName, m.ConstraintName = sendable(object.Table), sendable(object.Column), sendable(object.Constraint)
	return m
}

// sendable makes a text valid UTF-8 without NUL, which would end its field.
func sendable(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", `\0`)
}

// notify sends a notice of severity NOTICE or WARNING, unless client_min_messages excludes it.
func (c *conn) notify(ctx context.Context, severity string, e *sqlstate.Error) {
	if settings, err := c.engine.CurrentSettings(ctx); err != nil || settings.Sends(strings.ToLower(severity)) {
		c.out.send((*pgproto3.NoticeResponse)(errorResponse(severity, e)))
	}
}

// raise sends the message of a running routine at once, so that the client sees its progress.
func (c *conn) raise(m notice.Message) error {
	e := &sqlstate.Error{Code: sqlstate.Code(m.Code), Message: m.Text, Detail: m.Detail, Hint: m.Hint}
	c.out.send((*pgproto3.NoticeResponse)(errorResponse(strings.ToUpper(m.Level), e)))
	c.epoch++
	return c.out.flush()
}

// withRestoreHint explains why a row of a dump may fail a check that it has passed before.
func (c *conn) withRestoreHint(ctx context.Context, e *sqlstate.Error) *sqlstate.Error {
	if e.Code != sqlstate.CheckViolation || e.Hint != "" {
		return e
	}
	if settings, err := c.engine.CurrentSettings(ctx); err != nil || !settings.RestoresWithOwnScales() {
		return e
	}
	return e.WithHint("If this is a dump of Skein 0.5, restore it with PGOPTIONS='-c skein.definition_scales=fixed'.")
}
