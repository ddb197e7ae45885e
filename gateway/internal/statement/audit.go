package statement

import (
	"context"
	"log/slog"
	"strings"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/base/sqllex"
	"skein/planner"
	"skein/sql/bind"
)

// record writes a statement to the audit log.
func (e *Executor) record(ctx context.Context, tx *txn.Transaction, event audit.Event, id, text string, err error) {
	audit.RecordStatement(ctx, e.audit, event, e.cluster.Signer.Caller(ctx).User, err, id, text, sessionAttrs(ctx, tx, e)...)
}

// maxCaughtDenials bounds the records of one statement's caught denials, of which a loop can cause any number.
const maxCaughtDenials = 16

// RecordDenial implements routine.Host. It masks all strings of the client's statement, because a routine's argument may be a password.
func (h routineHost) RecordDenial(ctx context.Context, env txn.Env, err error) {
	count := h.enclosing.caughtDenials.Add(1)
	if count > maxCaughtDenials {
		return
	}
	attrs := sessionAttrs(ctx, env.Tx, h.Executor)
	if count == maxCaughtDenials {
		attrs = append(attrs, slog.Bool("limit_reached", true))
	}
	text := clipped(sqllex.MaskStrings(h.enclosing.text), loggedText)
	audit.RecordStatement(ctx, h.audit, audit.Denial, h.cluster.Signer.Caller(ctx).User, err, h.state.ID, text, attrs...)
}

// sessionAttrs describes the state in which a statement runs.
func sessionAttrs(ctx context.Context, tx *txn.Transaction, e *Executor) (attrs []slog.Attr) {
	if settings, _ := e.sessions.Settings(ctx, tx); settings != nil && settings.Role != "" {
		attrs = append(attrs, slog.String("set_role", settings.Role))
	}
	if name, isDefiner := sessionctx.Definer(ctx); isDefiner {
		attrs = append(attrs, slog.String("definer", name))
	}
	if tx != nil {
		attrs = append(attrs, slog.Bool("in_transaction", true))
	}
	return attrs
}

// auditedText returns a statement's text for the audit log, with what the text only refers to.
func (e *Executor) auditedText(event audit.Event, r dml.Request) string {
	text := r.Statement.Text
	if prepared := r.Statement.Prepared(); prepared != "" {
		text += "\n" + prepared
	}
	if call, ok := r.Statement.Bound.Statement.(*bind.Call); ok && e.enclosing != nil { // The text may name a routine's variables.
		return text + usingClause(call.Args)
	}
	return text + parameterValues(event, r.Sets)
}

// parameterValues formats the parameters of a CALL for the audit log, because its text alone does not say which setting
// it changes. The parameters of other statements are users' data, and are not logged.
func parameterValues(event audit.Event, sets [][]*planner.Literal) string {
	if event != audit.Call {
		return ""
	}
	var text strings.Builder
	for _, set := range sets {
		text.WriteString(usingClause(set))
	}
	return text.String()
}

// usingClause lists values on a new line. It is empty if there are none.
func usingClause[E planner.Expr](values []E) string {
	var text strings.Builder
	separator := "\nUSING "
	for _, value := range values {
		text.WriteString(separator + value.String())
		separator = ", "
	}
	return text.String()
}
