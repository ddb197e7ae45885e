// Command sqldiff runs random queries and changes on Skein and on an oracle,
// which is DuckDB or another Skein. It reports where they differ, each
// difference shrunk to little SQL, and fails when there is one.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	"skein/bench/internal/program"
	"skein/internal/testing/sqldiff"
)

func main() { program.MainWithQueryCache("sqldiff", mainError) }

func mainError(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("sqldiff", flag.ContinueOnError)
	var o sqldiff.Options
	var s setup
	flags.StringVar(&s.binary, "skein", "../bin/skein", "the skein `binary`")
	flags.Uint64Var(&o.Seed, "seed", 1, "decides everything")
	flags.Uint64Var(&o.Round, "round", 0, "the first round, as a report names it")
	flags.IntVar(&o.Queries, "n", 10_000, "queries")
	flags.IntVar(&o.Changes, "changes", 12, "changes to rows after each 100 queries")
	flags.IntVar(&o.Panels, "panels", 6, "aggregates that run again after each change; with --smallest, the query cache serves them")
	flags.DurationVar(&o.Limit, "limit", 30*time.Minute, "end after this time")
	flags.DurationVar(&o.Timeout, "timeout", 30*time.Second, "of one statement")
	flags.IntVar(&o.Shrink, "shrink", 400, "candidates tried to shrink a difference")
	flags.IntVar(&o.Stop, "stop", 20, "end after so many differences")
	flags.DurationVar(&o.Slow, "slow", 2*time.Second, "print queries that take longer, and ten times as long as the oracle takes")
	flags.IntVar(&o.Large, "large", 8, "tables of 5,000 rows, of a hundred")
	flags.IntVar(&o.Exposed, "exposed", 15, "queries, of a hundred, that return all columns of a recursion, grouping sets, windows or a function")
	flags.IntVar(&o.Rules, "rules", 0, "queries, of a hundred, that run again without each planner rule that changes their plan")
	flags.BoolVar(&s.smallest, "smallest", false, "set all of Skein's size thresholds to their smallest")
	flags.IntVar(&s.workers, "workers", 0, "run a cluster of so many workers, and not skein dev")
	flags.BoolVar(&s.ownOracle, "self", false, "compare with a skein dev that has the usual settings, and not with DuckDB")
	flags.StringVar(&s.budget, "budget", "", "Skein's `memory` for the operators of a query, such as 16MiB, so that they spill")
	flags.BoolVar(&o.Verbose, "v", false, "print queries that are refused or fail, too")
	if err := flags.Parse(args); err != nil {
		return err
	}
	sum, err := s.run(ctx, o, os.Stdout)
	if sum != nil {
		sum.Print(os.Stdout)
	}
	if err == nil && len(sum.Differences) > 0 {
		err = fmt.Errorf("%d differences", len(sum.Differences))
	}
	return err
}
