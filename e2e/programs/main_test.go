package programs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/slt"
	"skein/internal/testing/testtier"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

const release04 = "25cb0e2"

// releases has the commits of the releases whose programs are tested.
var releases = map[string]string{"0.4": release04, "0.5": harness.Release05, "0.6": harness.LastRelease}

// release is a released commit with its binary.
type release struct{ commit, binary string }

// forEachRelease leaves out all but the last release in a short run.
func forEachRelease(t *testing.T, test func(*testing.T, release)) {
	onlyLast := testtier.Reduced(t)
	for name, commit := range releases {
		if commit == harness.LastRelease || !onlyLast {
			t.Run(name, func(t *testing.T) { test(t, release{commit, harness.BuildRelease(t, commit)}) })
		}
	}
}

// forEachFile runs a test with the text of each file, through each of some clients.
func forEachFile(t *testing.T, pattern string, clients []protocol, test func(t *testing.T, over protocol, text string)) {
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	for _, file := range testtier.SelectParts(t, files) {
		text, err := os.ReadFile(file)
		harness.NoError(t, err)
		for _, over := range clients {
			t.Run(string(over)+"/"+filepath.Base(file), func(t *testing.T) {
				t.Parallel()
				test(t, over, string(text))
			})
		}
	}
}

// forEachSuite runs a test with each SQL suite of the release, over each protocol.
func (r release) forEachSuite(t *testing.T, test func(*testing.T, protocol, program)) {
	suites := filepath.Join(harness.ReleasedSource(t, r.commit, "e2e/testdata/slt"), "*.slt")
	forEachFile(t, suites, []protocol{flight, postgres}, func(t *testing.T, over protocol, text string) {
		records, err := slt.Parse(text)
		harness.NoError(t, err)
		var suite program
		for _, record := range records {
			hasFixedRows := record.Kind == slt.Query && !strings.Contains(record.SQL, remember)
			suite = append(suite, statement{
				sql: record.SQL, ordered: !record.Sort, anyRows: !hasFixedRows, meantToFail: record.Kind == slt.Error,
			})
		}
		test(t, over, suite)
	})
}

// start runs a single node. Its history does not depend on how full the disk is.
func start(t *testing.T, binary, data string) *harness.DevServer {
	return harness.StartDevProgram(t, binary, data, "--postgres", "127.0.0.1:0", "--history-min-free", "0", "--disk-reserve", "none")
}
