// Command lifecycle loads, changes, sorts and drops a table without a key on three
// workers, and kills workers on the way. It fails if a result differs from DuckDB's,
// or if tablets, disk space or memory are out of bounds.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"skein/bench/internal/duck"
	"skein/bench/internal/program"
	"skein/bench/internal/skeinproc"
	"skein/bench/internal/tpchdata"
)

const workers = 3

// run is one execution of the benchmark.
type run struct {
	cluster *skeinproc.Cluster
	skein   *skeinproc.Client
	duck    *duck.DB
	memory  *memoryPeaks

	full, small string // directories of TPC-H tables; the small ones are appended
	// rowBytes is the stored size of a row of each table after its first ingest.
	rowBytes map[string]float64
	// violations are the bounds that were not kept. The run goes on after one.
	violations []error
}

func main() { program.Main("lifecycle", mainError) }

func mainError(ctx context.Context, args []string) (err error) {
	fs := flag.NewFlagSet("lifecycle", flag.ContinueOnError)
	binary := fs.String("skein", "../bin/skein", "Skein's binary")
	cache := fs.String("data", ".data", "where generated tables are kept")
	scratch := fs.String("scratch", "", "where data directories are made (default the system's)")
	scale := fs.Float64("sf", 10, "TPC-H scale factor, at least 1")
	rounds := fs.Int("rounds", 10, "rounds of changes")
	limit := fs.Int64("memory-mib", 2048, "memory limit of each process")
	if err := fs.Parse(args); err != nil {
		return err
	}
	if fs.NArg() > 0 || *scale < 1 || *rounds < 1 || *limit < 1 {
		return errors.New("--sf, --rounds and --memory-mib must be at least 1, and there are no other arguments")
	}
	r := &run{rowBytes: map[string]float64{}}
	if r.full, err = tpchdata.Generate(ctx, *cache, fmt.Sprint(*scale)); err != nil {
		return err
	}
	if r.small, err = tpchdata.Generate(ctx, *cache, fmt.Sprint(*scale/100)); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(*scratch, "skein-lifecycle-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if r.duck, err = duck.Open(filepath.Join(dir, "duck.db")); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.duck.Close()) }()
	want, err := r.expect(ctx, *rounds)
	if err != nil {
		return err
	}
	r.cluster, err = skeinproc.StartCluster(ctx, *binary, filepath.Join(dir, "skein"), workers, "--memory-limit", fmt.Sprint(*limit, "MiB"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.cluster.Stop()) }()
	if r.skein, err = skeinproc.Dial(r.cluster.Address); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.skein.Close()) }()
	if err := r.skein.Exec(ctx, "CALL skein.set_setting('history_retention', '1m')"); err != nil {
		return err
	}
	r.memory = watchMemory(r.cluster)
	err = r.workload(ctx, want)
	r.checkMemory(r.memory.stop(), *limit<<20)
	if err = errors.Join(append(r.violations, err)...); err == nil {
		fmt.Println("all results are equal, and all bounds are kept")
	}
	return err
}
