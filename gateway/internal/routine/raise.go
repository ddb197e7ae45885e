package routine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/plpgsql"
	"skein/gateway/internal/retry"
	"skein/internal/base/notice"
	"skein/internal/base/sqllex"
	"skein/internal/types/pgtypes"
	"skein/sqlstate"
)

// caught is an error with the options of RAISE that sqlstate.Error has no field for.
type caught struct {
	*sqlstate.Error
	schema, dataType string
}

// maxContextFrames and maxContextText bound the context of an error.
const (
	maxContextFrames = 20
	maxContextText   = 1000
)

// located returns an error with the lines of the running routines, unless it has them already. It returns nil for nil.
func (r *Run) located(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	cause, ok := errors.AsType[*sqlstate.Error](retry.Cause(ctx, err))
	switch {
	case !ok:
		cause = sqlstate.New(sqlstate.InternalError, "%w", err)
	case cause.Where != "":
		return cause
	}
	located := cause.At(0) // The position is in a text that the client has not sent.
	located.Where = r.context()
	return located
}

// context lists the running statements, innermost first, in PostgreSQL's words.
func (r *Run) context() string {
	var lines []string
	for _, f := range slices.Backward(r.stack[max(len(r.stack)-maxContextFrames, 0):]) {
		if s := f.running; s != nil && s.Expression == "" {
			lines = append(lines, `SQL statement "`+shownSQL(s.Text)+`"`)
		}
		name := blockTitle
		if f.call != nil {
			name = title(f.call.Object)
		}
		switch {
		case f.call != nil && f.call.Function.Routine.Language != catalog.PLpgSQL:
			lines = append(lines, fmt.Sprintf("SQL function %q line %d", f.call.Name, f.place.Line))
		case f.place.Line == 0:
			lines = append(lines, "PL/pgSQL function "+name)
		default:
			lines = append(lines, fmt.Sprintf("PL/pgSQL function %s line %d at %s", name, f.place.Line, f.place.Kind))
		}
	}
	return strings.Join(lines, "\n")
}

func shownSQL(text string) string {
	if sqllex.MayHoldPassword(text) {
		text = sqllex.MaskStrings(text)
	}
	if len(text) > maxContextText {
		return strings.ToValidUTF8(text[:maxContextText], "") + " ..."
	}
	return text
}

func (f *frame) raise(ctx context.Context, s *plpgsql.Raise) error {
	if s.Again {
		if f.handling == nil {
			return sqlstate.New(sqlstate.StackedDiagnostics, "RAISE without parameters cannot be used outside an exception handler")
		}
		f.raised = *f.handling
		return f.handling.Error
	}
	options, err := f.raiseOptions(ctx, s)
	if err != nil {
		return err
	}
	code := s.Code
	if written := options["errcode"]; code == "" && plpgsql.IsCode(written) {
		code = sqlstate.Code(written)
	} else if _, given := options["errcode"]; code == "" && given {
		codes := plpgsql.CodesOf(written)
		if codes == nil {
			return sqlstate.New(sqlstate.UndefinedObject, "unrecognized exception condition %q", written)
		}
		code = codes[0]
	}
	if code == "" || code == success {
		code = cmp.Or(defaultCodes[s.Level], success)
	}
	message, given := options["message"]
	if !given {
		message = cmp.Or(options["errcode"], string(code))
	}
	e := &sqlstate.Error{Code: code, Message: message, Detail: options["detail"], Hint: options["hint"]}
	if s.Level != "exception" {
		return f.notify(ctx, s.Level, e)
	}
	e.Object, e.Where = sqlstate.Object{Table: options["table"], Column: options["column"], Constraint: options["constraint"]}, f.context()
	f.raised = caught{e, options["schema"], options["datatype"]}
	return e
}

const success sqlstate.Code = "00000"

var defaultCodes = map[string]sqlstate.Code{"exception": sqlstate.RaiseException, "warning": "01000"}

// raiseOptions returns the options of RAISE. Its format counts as MESSAGE, and its condition as ERRCODE.
func (f *frame) raiseOptions(ctx context.Context, s *plpgsql.Raise) (map[string]string, error) {
	options := map[string]string{}
	if s.Condition != "" {
		options["errcode"] = s.Condition
	}
	if s.Parts != nil {
		message := s.Parts[0]
		for i, argument := range s.Arguments {
			text, present, err := f.evaluateText(ctx, argument)
			if err != nil {
				return nil, err
			}
			if !present {
				text = "<NULL>"
			}
			message += text + s.Parts[i+1]
		}
		options["message"] = message
	}
	for _, option := range s.Options {
		text, present, err := f.evaluateText(ctx, option.Value)
		switch _, repeated := options[option.Name]; {
		case err != nil:
			return nil, err
		case !present:
			return nil, sqlstate.New(sqlstate.NullValueNotAllowed, "RAISE statement option cannot be null")
		case repeated:
			return nil, sqlstate.New(sqlstate.SyntaxError, "RAISE option already specified: %s", strings.ToUpper(option.Name))
		}
		options[option.Name] = text
	}
	return options, nil
}

func (f *frame) evaluateText(ctx context.Context, s *plpgsql.SQL) (_ string, present bool, _ error) {
	v, err := f.evaluate(ctx, s)
	if err != nil {
		return "", false, err
	}
	return f.text(ctx, v)
}

// notify sends a message to the client, unless client_min_messages excludes its level.
func (r *Run) notify(ctx context.Context, level string, e *sqlstate.Error) error {
	settings, err := r.Sessions.Settings(ctx, r.tx)
	if err != nil || level != "info" && !settings.Sends(level) {
		return err
	}
	return r.notices.Raise(notice.Message{Level: level, Code: string(e.Code), Text: e.Message, Detail: e.Detail, Hint: e.Hint})
}

func (f *frame) assert(ctx context.Context, s *plpgsql.Assert) error {
	if slices.Contains([]string{"off", "false", "no", "0"}, f.setting(ctx, "check_asserts")) {
		return nil
	}
	holds, err := f.holds(ctx, s.Condition)
	if holds || err != nil {
		return err
	}
	message, present := "", false
	if s.Message != nil {
		if message, present, err = f.evaluateText(ctx, s.Message); err != nil {
			return err
		}
	}
	if !present {
		message = "assertion failed"
	}
	return &sqlstate.Error{Code: sqlstate.AssertFailure, Message: message}
}

func (f *frame) diagnostics(ctx context.Context, s *plpgsql.Diagnostics) error {
	if s.Stacked && f.handling == nil {
		return sqlstate.New(sqlstate.StackedDiagnostics, "GET STACKED DIAGNOSTICS cannot be used outside an exception handler")
	}
	for i, item := range s.Items {
		if err := f.store(ctx, s.Targets[i], f.diagnostic(item)); err != nil {
			return err
		}
	}
	return nil
}

func (f *frame) diagnostic(item string) value {
	switch {
	case item == "row_count":
		return valueOf(f.rowCount, catalog.BigInt)
	case item == "pg_context":
		return textValue(f.context())
	case item == "pg_routine_oid" && f.call == nil:
		return valueOf(int64(0), pgtypes.OID)
	case item == "pg_routine_oid":
		return valueOf(int64(pgtypes.ObjectOID(uint64(f.call.ID))), pgtypes.OID)
	}
	e := f.handling
	return textValue(map[string]string{
		"returned_sqlstate": string(e.Code), "message_text": e.Message, "pg_exception_detail": e.Detail, "pg_exception_hint": e.Hint,
		"pg_exception_context": e.Where, "column_name": e.Column, "constraint_name": e.Constraint, "table_name": e.Table,
		"pg_datatype_name": e.dataType, "schema_name": e.schema,
	}[item])
}
