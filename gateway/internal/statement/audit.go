package statement

import (
	"context"
	"log/slog"
	"strings"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/txn"
	"skein/planner"
)

// record writes a statement to the audit log.
func (e *Executor) record(ctx context.Context, tx *txn.Transaction, event audit.Event, id, text string, err error) {
	audit.RecordStatement(ctx, e.audit, event, e.cluster.Signer.Caller(ctx).User, err, id, text, sessionAttrs(ctx, tx, e)...)
}

// sessionAttrs describes the state in which a statement runs.
func sessionAttrs(ctx context.Context, tx *txn.Transaction, e *Executor) (attrs []slog.Attr) {
	if settings, _ := e.sessions.Settings(ctx, tx); settings != nil && settings.Role != "" {
		attrs = append(attrs, slog.String("set_role", settings.Role))
	}
	if tx != nil {
		attrs = append(attrs, slog.Bool("in_transaction", true))
	}
	return attrs
}

// parameterValues formats the parameters of a CALL for the audit log, because its text alone does not say which setting
// it changes. The parameters of other statements are users' data, and are not logged.
func parameterValues(event audit.Event, sets [][]*planner.Literal) string {
	if event != audit.Call {
		return ""
	}
	var text strings.Builder
	for _, set := range sets {
		separator := "\nUSING "
		for _, value := range set {
			text.WriteString(separator + value.String())
			separator = ", "
		}
	}
	return text.String()
}
