package audit

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"unicode/utf8"

	"skein/gateway/internal/redact"
	"skein/sqlstate"
)

// partBytes bounds the text in one record, because log collectors drop long lines.
const partBytes = 16 << 10

// RecordStatement is Record for the statement with an id. It masks the secrets in the text and in the error. A long
// text continues in further records, so that padding a statement cannot hide its end.
func RecordStatement(ctx context.Context, log *slog.Logger, event Event, user string, err error, id, text string, attrs ...slog.Attr) {
	shown := redact.Statement(text)
	err = withoutValues(err, shown != text)
	for part := 1; ; part++ {
		end := min(len(shown), partBytes)
		for back := 0; back < utf8.UTFMax && end < len(shown) && !utf8.RuneStart(shown[end]); back++ {
			end--
		}
		attrs = append([]slog.Attr{slog.String("query_id", id), slog.String("statement", shown[:end])}, attrs...)
		Record(ctx, log, event, user, err, attrs...)
		if shown = shown[end:]; shown == "" {
			return
		}
		event, attrs = Continued, []slog.Attr{slog.Int("part", part+1)}
	}
}

// withoutValues returns the part of an error that quotes no stored value, and no secret of its statement.
func withoutValues(err error, secret bool) error {
	e, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		return err
	}
	message := e.Message // The detail can quote a whole row.
	if at := strings.IndexAny(message, `"'`); at >= 0 && strings.HasPrefix(string(e.Code), "22") {
		message = message[:at] + "..."
	} else if secret && e.Code != sqlstate.InsufficientPrivilege {
		message = "the message may hold a secret"
	}
	return sqlstate.New(e.Code, "%s", redact.URLs(message))
}
