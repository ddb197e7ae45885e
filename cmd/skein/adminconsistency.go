package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/spf13/cobra"

	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
	"skein/internal/proto/consistency"
	"skein/sql/bind"
)

func newCheckConsistency() *cobra.Command {
	var addr, format string
	cmd := &cobra.Command{
		Use:   "check-consistency [TABLE]",
		Short: "Scrub and compare the replicas of a running cluster, or of one table",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := render.ParseFormat(format)
			if err != nil {
				return err
			}
			var table string
			if len(args) > 0 {
				table = sqllex.QuoteString(args[0])
			}
			return withServer(cmd, addr, func(c *client.Client) error {
				if err := c.OverrideDefaults(cmd.Context()); err != nil { // such as statement_timeout
					return err
				}
				result, err := c.Run(cmd.Context(), fmt.Sprintf("CALL %s(%s)", bind.CheckConsistency, table))
				if err != nil {
					return err
				}
				defer result.Close()
				return printConsistency(cmd.OutOrStdout(), f, result)
			})
		},
	}
	addAddr(cmd, &addr)
	cmd.Flags().StringVar(&format, "format", string(render.Table), "how to print: "+strings.Join(render.Formats(), ", "))
	return cmd
}

// printConsistency prints the rows of skein.check_consistency, and fails unless all are consistent.
func printConsistency(out io.Writer, format render.Format, result *client.Result) error {
	counts, column := map[consistency.Status]int64{}, result.Schema().FieldIndices("status")[0]
	all, err := render.Write(out, format, result.Schema(), func() (arrow.RecordBatch, error) {
		batch, err := result.Next()
		for row := 0; err == nil && batch != nil && row < int(batch.NumRows()); row++ {
			counts[consistency.Status(strings.Clone(batch.Column(column).ValueStr(row)))]++
		}
		return batch, err
	})
	switch faulty := all - counts[consistency.Consistent] - counts[consistency.Incomplete]; {
	case err != nil:
		return err
	case faulty > 0:
		return exitError{exitDamaged, fmt.Errorf("%d of %d checks have found damage or a difference", faulty, all)}
	case counts[consistency.Incomplete] > 0:
		return fmt.Errorf("%d of %d checks have not reached every replica", counts[consistency.Incomplete], all)
	}
	return nil
}
