// Package capnslog is dragonboat's logger until Skein installs its own. It prints only warnings and errors.
package capnslog

import "log"

// LogLevel is ignored.
type LogLevel int

const (
	CRITICAL LogLevel = iota
	ERROR
	WARNING
	INFO
	DEBUG
)

// PackageLogger writes to the standard logger.
type PackageLogger struct{ name string }

func NewPackageLogger(_, name string) *PackageLogger { return &PackageLogger{name} }
func (l *PackageLogger) SetLevel(LogLevel)           {}
func (l *PackageLogger) Debugf(string, ...any)       {}
func (l *PackageLogger) Infof(string, ...any)        {}
func (l *PackageLogger) Warningf(f string, a ...any) { log.Printf(l.name+": "+f, a...) }
func (l *PackageLogger) Errorf(f string, a ...any)   { log.Printf(l.name+": "+f, a...) }
func (l *PackageLogger) Panicf(f string, a ...any)   { log.Panicf(l.name+": "+f, a...) }
