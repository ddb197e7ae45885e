package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
)

func TestMain(m *testing.M) {
	_ = os.Setenv("SKEIN_S3_SECRET_ACCESS_KEY", s3test.SecretAccessKey) // It has no flag. The name is valid.
	os.Exit(harness.Main(m))
}

// tested lists the pages whose examples run, beneath docs.
var tested = []string{"sql/*.md", "guides/*.md", "getting-started.md", "files.md", "functions.md", "limits.md", "operations/cold-rows.md"}

const (
	// The pages show at least so many outcomes. Fewer mean that the parser overlooks some.
	leastOutcomes = 90
	mostSkipped   = 8
	// A server mostly waits while it starts, so more run at once than -parallel allows.
	servers = 8
)

func TestExamples(t *testing.T) {
	t.Parallel()
	docs := os.DirFS(filepath.Join(harness.Root, "docs"))
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, servers)
	var statements, outcomes, skipped int
	for _, pattern := range tested {
		names, err := fs.Glob(docs, pattern)
		harness.NoError(t, err)
		for _, name := range names {
			text, err := fs.ReadFile(docs, name)
			harness.NoError(t, err)
			p, err := parsePage(string(text))
			if err != nil {
				t.Errorf("docs/%s: %v", name, err)
			}
			statements, skipped = statements+len(p.statements), skipped+p.skipped
			for _, s := range p.statements {
				if s.shows != nothing {
					outcomes++
				}
			}
			if len(p.statements) == 0 {
				continue
			}
			running.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				t.Run(name, func(t *testing.T) {
					for _, fault := range p.run(t) {
						t.Errorf("docs/%s:%s", name, fault)
					}
				})
			})
		}
	}
	t.Logf("%d statements, %d outcomes, %d skipped blocks", statements, outcomes, skipped)
	if outcomes < leastOutcomes || skipped > mostSkipped {
		t.Errorf("want at least %d outcomes and at most %d skipped blocks", leastOutcomes, mostSkipped)
	}
}

// TestWrongOutcomesAreReported runs a page with each way to show an outcome, once right and once wrong.
// Each statement that the test must report has the word "wrong".
func TestWrongOutcomesAreReported(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/faulty.md")
	harness.NoError(t, err)
	p, err := parsePage(string(text))
	harness.NoError(t, err)
	var got, want []string
	for _, fault := range p.run(t) {
		line, _, _ := strings.Cut(fault, ":")
		got = append(got, line)
	}
	for i, line := range strings.Split(string(text), "\n") {
		if strings.Contains(line, "wrong") {
			want = append(want, strconv.Itoa(i+1))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("faults on the lines %v, want %v", got, want)
	}
}

func TestMalformedPagesAreRefused(t *testing.T) {
	for _, text := range []string{
		"```sql\nSELECT 1",
		"```sql\nSELECT 1 -- returns 1\n```",
		"```sql\nSELECT 1; -- one\n-- returns 1\n```",
		"```sql\nSELECT 1; -- fails with an error\n```",
		"```sql\nSELECT 1; -- returns 1\n```\n```text\n1\n```",
		"<!-- setup\nSELECT 1",
		"<!-- skip -->\n```sql\nSELECT 1\n```",
		"<!-- skip: a reason -->\n```text\n```",
		"| Expression | Result |\n|---|---|\n| `1` | One |",
		"| Signature | Description | Example |\n|---|---|---|\n| `pi()` → double | Pi. | `pi()` |",
	} {
		if _, err := parsePage(text); err == nil {
			t.Errorf("no error for %q", text)
		}
	}
}
