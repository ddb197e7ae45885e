package raftlogger

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/lni/dragonboat/v4/logger"

	"skein/internal/base/errtext"
)

// raftLog is the destination of dragonboat's messages. It is global because dragonboat has one logger factory per
// process, and panics if that is set twice. The first host installs the factory, and each later host redirects it to
// its own logger.
var raftLog struct {
	install sync.Once
	target  atomic.Pointer[slog.Logger]
}

// Redirect sends dragonboat's messages to log. It affects the whole process.
func Redirect(log *slog.Logger) {
	raftLog.target.Store(log)
	raftLog.install.Do(func() {
		logger.SetLoggerFactory(func(pkg string) logger.ILogger { return raftLogger{pkg: pkg} })
	})
}

// raftLogger implements dragonboat's logger for one of its packages.
type raftLogger struct {
	pkg string
}

// SetLevel does nothing: the slog handler decides what is shown.
func (raftLogger) SetLevel(logger.LogLevel) {}

// dragonboat is verbose, so its levels are lowered here. Its warnings include every vote of every election, advice on
// the configuration, and every attempt to send a snapshot to a node that is down.

func (l raftLogger) Debugf(string, ...any) {}

func (l raftLogger) Infof(format string, args ...any) { l.log(slog.LevelDebug, format, args) }

func (l raftLogger) Warningf(format string, args ...any) {
	level := slog.LevelWarn
	switch {
	case l.pkg == "config", l.pkg == "raft", l.pkg == "transport":
		level = slog.LevelDebug
	case errtext.IsLateTick(format): // The disk or the CPU is busy.
		level = slog.LevelDebug
	}
	l.log(level, format, args)
}

func (l raftLogger) Errorf(format string, args ...any) {
	level := slog.LevelError
	if l.pkg == "transport" {
		level = slog.LevelWarn
	}
	l.log(level, format, args)
}

// Panicf must not return: dragonboat calls it when continuing would corrupt data.
func (l raftLogger) Panicf(format string, args ...any) {
	l.log(slog.LevelError, format, args)
	panic(fmt.Sprintf("raft/%s: "+format, append([]any{l.pkg}, args...)...))
}

func (l raftLogger) log(level slog.Level, format string, args []any) {
	target := raftLog.target.Load()
	if target == nil || !target.Enabled(context.Background(), level) {
		return
	}
	target.Log(context.Background(), level, fmt.Sprintf(format, args...), "component", "raft/"+l.pkg)
}
