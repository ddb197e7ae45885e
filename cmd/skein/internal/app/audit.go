package app

import (
	"context"
	"fmt"
	"log/slog"
	"os"
)

// openAuditLog returns the logger that appends to an audit file. If path is empty, the records go to the
// process's log. On a gateway with logins, they do so at every log level.
func (p *process) openAuditLog(path string, logins bool) (*slog.Logger, error) {
	if path == "" && logins {
		return slog.New(everyLevel{p.logger.With("role", "gateway").Handler()}), nil
	} else if path == "" {
		return nil, nil
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("opening audit_log: %w", err)
	}
	p.onStop("audit log", func(context.Context) error { return f.Close() })
	return slog.New(slog.NewJSONHandler(auditFile{f, p.logger}, nil)), nil
}

// everyLevel passes on the records of all levels.
type everyLevel struct{ slog.Handler }

func (everyLevel) Enabled(context.Context, slog.Level) bool { return true }

// auditFile sends a record that the file refuses to the process's log, because slog drops write errors.
type auditFile struct {
	file *os.File
	log  *slog.Logger
}

func (a auditFile) Write(record []byte) (int, error) {
	n, err := a.file.Write(record)
	if err != nil {
		a.log.Error("a record could not be written to the audit log", "record", string(record), "err", err)
	}
	return n, err
}
