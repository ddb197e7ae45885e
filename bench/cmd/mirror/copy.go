package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
)

// measureCopy times the first copy of one table, by default and with --parallel 1. The older build may lack that flag.
func measureCopy(ctx context.Context, r *rig) error {
	rows := r.rows / 2
	if err := r.createAccounts(ctx, "accounts", "integer", rows, 100); err != nil {
		return err
	}
	if err := r.Exec(ctx, "VACUUM ANALYZE accounts"); err != nil {
		return err
	}
	measure := func(name string, flags ...string) (seconds float64, err error) {
		err = r.withMirror(ctx, name, "accounts", func(m *mirror) error {
			seconds = m.lags[0].Seconds() // The first marker is written just before the mirror starts.
			r.figures.Add(seconds, "%s copy of %d rows: time, s", name, rows)
			r.figures.Add(slices.Max(m.memory), "%s copy: mirror's memory, MiB", name)
			n, err := r.Ask(ctx, "SELECT count(*) FROM "+name+".accounts")
			if err == nil && n != strconv.Itoa(rows) {
				err = fmt.Errorf("the copy has %s of %d rows", n, rows)
			}
			return err
		}, flags...)
		return seconds, err
	}
	usual, err := measure("usual")
	if err != nil || r.older {
		return err
	}
	serial, err := measure("serial", "--parallel", "1")
	if err == nil {
		r.figures.Add(usual/serial, "time, usual / serial (--parallel 1)")
	}
	return err
}
