package main

import (
	"context"

	"skein/bench/internal/figures"
	"skein/bench/internal/mirrorrig"
)

// rig is the servers on which one part measures one build.
type rig struct {
	*mirrorrig.Rig
	options
	binary  string
	older   bool // the build of --before
	figures figures.List
}

// run starts the servers, runs a part, and removes them.
func (r *rig) run(ctx context.Context, part func(context.Context, *rig) error) error {
	return mirrorrig.Run(ctx, r.binary, r.pgBin, func(servers *mirrorrig.Rig) error {
		r.Rig = servers
		if err := r.Exec(ctx, "CREATE TABLE marker (n int PRIMARY KEY); INSERT INTO marker VALUES (0)"); err != nil {
			return err
		}
		return part(ctx, r)
	})
}
