// Package raftlogger sends dragonboat's log messages to slog.
package raftlogger
