package consensus

import (
	"context"
	"io"
	"log/slog"

	"skein/consensus/internal/raftlogger"
	"skein/consensus/internal/salvage"
)

// DirectoryReport is the outcome of VerifyDirectory.
type DirectoryReport = salvage.Report

// VerifyDirectory reads every file of a stopped node's data directory, and changes nothing. It fails with SQLSTATE 55006
// or ErrDirectoryInUse if the node runs.
func VerifyDirectory(ctx context.Context, dir string) (*DirectoryReport, error) {
	return salvage.Check(ctx, dir, offlineRaft)
}

// Salvage gives a damaged data directory a consistent state, and writes to out what is lost. It changes the directory only
// if confirm is set. It fails with ErrDirectoryInUse if the node runs.
func Salvage(ctx context.Context, dir string, confirm bool, out io.Writer, log *slog.Logger) error {
	raftlogger.Redirect(log)
	return salvage.Run(ctx, dir, confirm, offlineRaft, out)
}
