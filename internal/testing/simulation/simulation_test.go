package simulation

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"

	"skein/internal/testing/detruntime"
	"skein/internal/testing/testtier"
)

var (
	firstSeed = flag.Uint64("simulation.seed", 1, "the first seed")
	seedCount = flag.Uint64("simulation.seeds", 200, "how many seeds to run")
	processes = flag.Int("simulation.processes", 1, "how many processes share the seeds")
	onlyTable = flag.String("simulation.table", "", "let the runs with one workload choose the one with this table, or with \"cold\" the bank with cold rows")
	tracing   = flag.Bool("simulation.trace", false, "print the trace of each seed")
)

func TestMain(m *testing.M) { detruntime.Main(m, processes) }

// simulate runs a seed. Its goroutines carry the seed as a label, which a panic prints.
func simulate(t *testing.T, seed uint64, trace io.Writer) (result Result) {
	pprof.Do(context.Background(), pprof.Labels("seed", fmt.Sprint(seed)), func(context.Context) {
		detruntime.Bubble(t, seed, func(t *testing.T) { result = Run(t, seed, trace) })
	})
	return result
}

func TestSeeds(t *testing.T) {
	var trace io.Writer
	if *tracing {
		trace = os.Stdout
	}
	if *onlyTable != "" {
		set(t, &soleTopics, slices.DeleteFunc(slices.Clone(topics), func(c topic) bool { return !slices.Contains(c.tables, *onlyTable) }))
		if *onlyTable == "cold" {
			soleTopics = []topic{coldBank}
		}
		if len(soleTopics) == 0 {
			t.Fatalf("no workload has the table %q", *onlyTable)
		}
	}
	seeds := *seedCount
	if testtier.Reduced(t) {
		seeds = min(seeds, 30)
	}
	counts, ran, failed := map[string]int{}, 0, 0
	for i := uint64(detruntime.Shard()); i < seeds; i += uint64(*processes) {
		seed := *firstSeed + i
		result := simulate(t, seed, trace)
		for what, n := range result.Counts {
			counts[what] += n
		}
		if ran++; len(result.Failures) > 0 {
			failed++
			t.Errorf("seed %d: %s\nreplay it with: make simulate SEED=%[1]d", seed, strings.Join(result.Failures, "\n"))
		}
	}
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%7d %s", counts[what], what)
	}
	// A workload whose statements all fail would pass every check.
	for _, topic := range soleTopics {
		for _, op := range slices.Concat(topic.operations, common) {
			if ran >= 100 && counts[op.name+": "+string(committed)] == 0 {
				t.Errorf("no operation %q has succeeded in %d seeds", op.name, ran)
			}
		}
	}
	for _, what := range []string{
		"crashes", "partitions", "clock steps", "stopped clocks", "steps of all clocks", "wrong clocks at the start",
		"refused copies", "refused snapshots", "reads without a quorum",
		"follower_reads: promise", "follower_reads: barrier", "follower_reads: log", "barrier_calls: renewal",
		"revocations: answered", "revocations: expired",
		"objects: read", "objects: write", "objects: remove", "failed requests to the bucket",
	} {
		if ran >= 100 && counts[what] == 0 {
			t.Errorf("%d seeds had no %s", ran, what)
		}
	}
	t.Logf("%d of %d seeds have failed", failed, ran)
}

// A seed that fails after many others must fail alike in a new process.
func TestASeedReplays(t *testing.T) {
	for seed := uint64(1); seed <= 6; seed++ {
		table := ""
		if seed > 4 {
			table = "cold"
			set(t, &soleTopics, []topic{coldBank})
		}
		var trace bytes.Buffer
		traced := simulate(t, seed, &trace)
		if silent := simulate(t, seed, nil); !maps.Equal(silent.Counts, traced.Counts) {
			t.Errorf("seed %d counts %v with a trace, and %v without", seed, traced.Counts, silent.Counts)
		}
		again := strings.Split(traceInNewProcess(t, seed, table), "\n")
		for i, line := range strings.Split(strings.TrimSuffix(trace.String(), "\n"), "\n") {
			if line != again[i] {
				t.Fatalf("line %d of the trace of seed %d is\n%s\nand in another process\n%s", i+1, seed, line, again[i])
			}
		}
	}
}

func traceInNewProcess(t *testing.T, seed uint64, table string) string {
	// A pipe would fill up, because no goroutine runs while this one waits for the process.
	out := must(os.Create(filepath.Join(t.TempDir(), "trace")))
	defer out.Close()
	cmd := exec.Command(os.Args[0], "-test.run=^TestSeeds$", "-simulation.trace", "-simulation.seeds=1", fmt.Sprint("-simulation.seed=", seed), "-simulation.table="+table)
	cmd.Stdout = out
	if err := cmd.Run(); err != nil {
		t.Logf("seed %d fails in a new process: %v", seed, err)
	}
	return string(must(os.ReadFile(out.Name())))
}
