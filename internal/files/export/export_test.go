package export

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/files/store"
	"skein/planner"
	"skein/sqlstate"
)

var schema = arrow.NewSchema([]arrow.Field{{Name: "n", Type: catalog.BigInt}}, nil)

// countdown yields one batch for each of n to 1, and then calls atEnd.
type countdown struct {
	n     int64
	atEnd func()
}

func (*countdown) Schema() *arrow.Schema { return schema }
func (*countdown) Close() error          { return nil }

func (c *countdown) Next(context.Context) (*columnar.Batch, error) {
	if c.n == 0 {
		c.atEnd()
		return nil, nil
	}
	c.n--
	return &columnar.Batch{Len: 1, Cols: []*columnar.Vector{{Type: catalog.BigInt, Len: 1, Data: columnar.Bytes([]int64{c.n + 1})}}}, nil
}

type fixture struct {
	*testing.T
	root string
	job  *Job
}

// begin starts a job whose files hold two rows each.
func begin(t *testing.T) fixture {
	was := maxPartBytes
	maxPartBytes = 4
	t.Cleanup(func() { maxPartBytes = was })
	f := fixture{T: t, root: t.TempDir()}
	files, err := store.New(store.Config{Roots: []string{f.root}})
	f.check(err)
	f.job, err = Begin(t.Context(), files, planner.FileWrite{URL: "./", Schema: schema, Format: planner.FileFormat{Name: "csv", NoHeader: true}}, Refuse)
	f.check(err)
	return f
}

func (f fixture) check(err error) {
	if f.Helper(); err != nil {
		f.Fatal(err)
	}
}

// fragment writes five rows and returns its report.
func (f fixture) fragment(atEnd func()) (*columnar.Batch, error) {
	budget := mem.NewBudget("query", 1<<20, nil)
	op, err := Writer(f.job.files, "worker 2", 1)(&countdown{5, atEnd}, f.job.Plan, &operator.Env{Budget: budget})
	f.check(err)
	defer op.Close()
	return op.Next(f.Context())
}

// content joins all files, in the order of their names.
func (f fixture) content() string {
	names, err := filepath.Glob(filepath.Join(f.root, "*"))
	f.check(err)
	for i, name := range names {
		data, err := os.ReadFile(name)
		f.check(err)
		names[i] = string(data)
	}
	return strings.Join(names, "|")
}

func TestOnlyReportedFilesBecomeVisible(t *testing.T) {
	f := begin(t)
	_, err := f.fragment(func() {}) // its report is lost
	f.check(err)
	report, err := f.fragment(func() {})
	f.check(err)
	f.check(f.job.Record(report))
	rows, err := f.job.Commit(t.Context())
	f.check(err)
	f.check(f.job.Close(t.Context()))
	if got := f.content(); rows != 5 || got != "5\n4\n|3\n2\n|1\n" {
		t.Errorf("%d rows: %q", rows, got)
	}
}

func TestFragmentThatOutlivesItsStatementLeavesNothing(t *testing.T) {
	f := begin(t)
	// The gateway has removed the marker, and has listed the folder before these files came.
	_, err := f.fragment(func() { f.check(f.job.files.Remove(t.Context(), markerURL(f.job.Plan))) })
	if got := f.content(); err == nil || got != "" {
		t.Errorf("%v, and %q is left", err, got)
	}
}

func TestFragmentNoticesUnsharedFolder(t *testing.T) {
	f := begin(t)
	f.check(f.job.Close(t.Context()))
	_, err := f.fragment(func() { t.Error("the fragment has read its input") })
	if sqlstate.CodeOf(err) != sqlstate.UndefinedFile || !strings.Contains(err.Error(), "worker 2 does not share") {
		t.Error(err)
	}
}
