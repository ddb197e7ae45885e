package main

import (
	"errors"
	"io"
	"os"

	"github.com/spf13/cobra"

	"skein/catalog"
	"skein/consensus"
	"skein/internal/cli/config"
)

func newRecover() *cobra.Command {
	var options consensus.RecoveryOptions
	var lost, tablets []uint
	cmd := &cobra.Command{
		Use:   "recover DIR... --lost NODE,...",
		Short: "Recover tablets or the meta group after the loss of their majority",
		Long: "Reads the data directories of the stopped workers that survive. It prints which groups have lost their majority,\n" +
			"what their surviving replicas hold, and what may be lost. Without --confirm it changes nothing.\n\n" +
			"With --confirm the groups continue with their surviving replicas, and the lost workers are removed for good.\n" +
			"Acknowledged writes can be lost, so use it only if those workers cannot return. If the command is interrupted,\n" +
			"run it again. Without --meta and --tablet it recovers all groups that need it.\n\n" +
			"Exit code 0: the plan was printed or carried out; 1: it was refused or has failed; 4: a node uses a directory.",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, dirs []string) error {
			options.Dirs = dirs
			for _, id := range lost {
				options.Lost = append(options.Lost, catalog.NodeID(id))
			}
			for _, id := range tablets {
				options.Tablets = append(options.Tablets, catalog.TabletID(id))
			}
			settings := config.Process{LogLevel: config.ToolLogLevel, LogFormat: config.DefaultLogFormat}
			err := consensus.Recover(cmd.Context(), options, printableWriter{cmd.OutOrStdout()}, settings.NewLogger(os.Stderr))
			if errors.Is(err, consensus.ErrDirectoryInUse) {
				return exitError{exitInUse, err}
			}
			return err
		},
	}
	f := cmd.Flags()
	f.UintSliceVar(&lost, "lost", nil, "ids of the workers that are gone for good")
	f.BoolVar(&options.Meta, "meta", false, "recover the meta group")
	f.UintSliceVar(&tablets, "tablet", nil, "ids of the tablets to recover")
	f.BoolVar(&options.ReplaceLostTablets, "replace-lost-tablets", false, "replace tablets without a surviving replica by empty ones")
	f.BoolVar(&options.SkipProbe, "skip-probe", false, "do not check that nothing listens at the Raft addresses of the lost workers")
	f.BoolVar(&options.Confirm, "confirm", false, "carry the plan out and accept the losses")
	return cmd
}

// printableWriter passes whole texts through printable.
type printableWriter struct{ io.Writer }

func (w printableWriter) Write(text []byte) (int, error) {
	_, err := io.WriteString(w.Writer, printable(string(text)))
	return len(text), err
}
