package e2e

import (
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
)

const endlessRows = "SELECT n FROM generate_series(1, 1000000000000) n;"

func TestSQLInterruptedExport(t *testing.T) {
	t.Parallel()
	r := newSQLRunner(t)
	r.write("old.parquet", "old")
	for signal, want := range map[syscall.Signal]int{syscall.SIGINT: harness.ExitInterrupted, syscall.SIGTERM: harness.ExitInterrupted, syscall.SIGHUP: harness.ExitFailure} {
		term := runAtTerminal(t, nil, "--addr", r.addr, "-c", endlessRows, "-o", filepath.Join(r.dir, "old.parquet"))
		term.expect(" rows") // of the progress bar
		if len(r.files()) != 2 {
			t.Errorf("no temporary file among %q", r.files())
		}
		if err := term.cmd.Process.Signal(signal); err != nil {
			t.Fatal(err)
		}
		if code := term.ended(); code != want || r.read("old.parquet") != "old" || len(r.files()) != 1 {
			t.Errorf("%v: exit code %d, files %q", signal, code, r.files())
		}
	}
	for _, format := range []string{"parquet", "arrow", "feather"} {
		term := runAtTerminal(t, nil, "--addr", r.addr, "-c", "SELECT 1", "--format", format)
		term.expect("format " + format + " is not for terminals")
		if code := term.ended(); code != harness.ExitFailure {
			t.Errorf("%s: exit code %d", format, code)
		}
	}
}

func TestSQLInteractiveExport(t *testing.T) {
	t.Parallel()
	r := newSQLRunner(t)
	term := startTerminal(t, []string{"SKEIN_HISTORY="}, "--addr", r.addr)
	// Each result is in the file once the prompt is back, and a cancelled one is not.
	term.run(`\o `+filepath.Join(r.dir, "a.csv")+"\rSELECT 1 AS a;", "1 row (")
	r.equal("first result", r.read("a.csv"), "a\n1\n")
	term.typed(endlessRows + "\r")
	term.expect(" rows")
	term.typed("\x03")
	term.expect("cancelled")
	term.expect("skein> ")
	term.run("SELECT 2 AS b;", "1 row (")
	r.equal("second result", r.read("a.csv"), "a\n1\nb\n2\n")

	term.run(`\o `+filepath.Join(r.dir, "b.parquet")+"\r"+twoRows, "2 rows (")
	term.run("SELECT 3;", "holds only one")
	r.equal("Parquet", decoded(t, "", r.read("b.parquet")), "Parquet")

	term.run(`\o `+filepath.Join(r.dir, "c.csv")+"\r\\format", "format is csv")
	if err := term.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if term.ended(); !slices.Equal(r.files(), []string{"a.csv", "b.parquet"}) {
		t.Errorf("files %q", r.files())
	}
}
