package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"skein/consensus"
	"skein/internal/base/compat"
	"skein/internal/cli/config"
	"skein/sqlstate"
	"skein/storage"
)

func newCheck() *cobra.Command {
	return &cobra.Command{
		Use:   "check DIR",
		Short: "Verify the data of a stopped node",
		Long: "Reads every file in the data directory of a stopped worker or skein dev, verifies its records and checksums, and\n" +
			"compares the store with the Raft logs. Given a store directory, it verifies only that. It changes nothing, and\n" +
			"a node that was killed can be checked as it is.\n\n" +
			"Exit code 0: all is well; 1: the check could not be made; 3: something is damaged; 4: a node uses the directory.",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			report, err := checkDirectory(cmd.Context(), args[0])
			if err != nil {
				return withInUseCode(err)
			}
			if err := printReport(cmd.OutOrStdout(), report); err != nil {
				return err
			}
			if n := len(report.Problems); n > 0 {
				return exitError{exitDamaged, fmt.Errorf("%d damages in %s", n, args[0])}
			}
			return nil
		},
	}
}

func newSalvage() *cobra.Command {
	var confirm bool
	cmd := &cobra.Command{
		Use:   "salvage DIR",
		Short: "Give a damaged data directory a consistent state",
		Long: "Prints what is damaged in the data directory of a stopped node, and what a salvage would lose. With --confirm it\n" +
			"replaces the store and the Raft logs, and keeps the former ones in a folder. It needs free space for a copy of both.\n\n" +
			"A worker whose tablets have other replicas needs no salvage. Start it, and it rebuilds itself from them.\n\n" +
			"Exit code 0: the losses were printed or accepted; 1: the salvage has failed; 4: a node uses the directory.",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, ok := nodeDirectory(args[0])
			if !ok {
				return fmt.Errorf("%s is not a data directory; give the one that the node has in --data", args[0])
			}
			settings := config.Process{LogLevel: config.ToolLogLevel, LogFormat: config.DefaultLogFormat}
			return withInUseCode(consensus.Salvage(cmd.Context(), dir, confirm, printableWriter{cmd.OutOrStdout()}, settings.NewLogger(os.Stderr)))
		},
	}
	cmd.Flags().BoolVar(&confirm, "confirm", false, "carry the salvage out and accept the losses")
	return cmd
}

// withInUseCode gives its exit code to the error for a directory whose node runs.
func withInUseCode(err error) error {
	if errors.Is(err, consensus.ErrDirectoryInUse) {
		err = sqlstate.New(sqlstate.ObjectInUse, "%w", err).WithHint("Stop the node first.")
	}
	if sqlstate.CodeOf(err) == sqlstate.ObjectInUse {
		return exitError{exitInUse, err}
	}
	return err
}

// checkDirectory verifies a data directory, or a store without one.
func checkDirectory(ctx context.Context, dir string) (*consensus.DirectoryReport, error) {
	if node, ok := nodeDirectory(dir); ok {
		return consensus.VerifyDirectory(ctx, node)
	}
	store := storeDir(dir)
	// A newer storage format would be reported as corruption.
	if _, err := consensus.ReadIdentity(filepath.Dir(filepath.Clean(store))); errors.Is(err, compat.ErrMismatch) {
		return nil, err
	}
	report, err := storage.Check(store)
	if err != nil {
		return nil, err
	}
	return &consensus.DirectoryReport{Store: report, Problems: report.Problems}, nil
}

// nodeDirectory finds the node's own directory in the data directory of a worker or of skein dev.
func nodeDirectory(dir string) (string, bool) {
	for _, node := range []string{dir, filepath.Join(dir, "worker")} {
		for _, name := range []string{consensus.IdentityFile, "raft"} {
			if _, err := os.Stat(filepath.Join(node, name)); err == nil {
				return node, true
			}
		}
	}
	return "", false
}

func printReport(out io.Writer, r *consensus.DirectoryReport) error {
	var lines []string
	for _, p := range r.Problems {
		lines = append(lines, "damaged: "+printable(p))
	}
	for _, p := range r.Unneeded {
		lines = append(lines, "harmless, because no start needs the file: "+printable(p))
	}
	if r.Store != nil {
		lines = append(lines, describeStore(r.Store)...)
	}
	_, err := fmt.Fprintln(out, strings.Join(lines, "\n"))
	return err
}

func describeStore(r *storage.CheckReport) (lines []string) {
	switch {
	case r.GoesBack:
		lines = append(lines, "the node was not stopped: its next start goes back to what is durable, counted here, and repeats the rest from the Raft log")
	case r.Interrupted:
		lines = append(lines, "the node was not stopped: its next start recovers")
	}
	return append(lines, fmt.Sprintf("%d tablets, %d segments, %d rows, %d bytes; %d record groups; %d keys, %d of them left over",
		r.Tablets, r.Segments, r.Rows, r.Bytes, r.Groups, r.Records, r.Orphans))
}

// storeDir finds the store in a data directory of a worker or of skein dev.
func storeDir(dir string) string {
	for _, sub := range []string{"store", filepath.Join("worker", "store")} {
		if info, err := os.Stat(filepath.Join(dir, sub)); err == nil && info.IsDir() {
			return filepath.Join(dir, sub)
		}
	}
	return dir
}
