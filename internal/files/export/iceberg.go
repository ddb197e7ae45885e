package export

import (
	"context"
	"encoding/json"
	"io"
	"net/url"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/iceberg"
	"skein/internal/files/store"
	"skein/internal/files/writer"
	"skein/planner"
	"skein/sqlstate"
)

func isIceberg(plan *planner.FileWrite) bool { return plan.Format.Name == string(writer.Iceberg) }

// BeginIceberg is Begin for a plan whose target is an Iceberg table. It also returns the query
// to run in place of rows.
func BeginIceberg(ctx context.Context, files *store.Store, to iceberg.Target, plan planner.FileWrite, rows planner.Node) (*Job, planner.Node, error) {
	var loan *store.Loan
	if to.Catalog != nil {
		loan = to.Catalog.Loan()
		loan.Gate(to.Cluster)
		ctx = loan.Context(ctx)
	}
	table, err := iceberg.BeginAppend(ctx, files, to, rows, plan.Schema)
	if err != nil {
		return nil, nil, err
	}
	fields, err := json.Marshal(table.Fields)
	if err != nil {
		return nil, nil, err
	}
	if plan.Loan, err = loan.Encode(ctx); err != nil {
		return nil, nil, err
	}
	plan.URL, plan.PartitionBy = table.DataFolder(), table.PartitionBy
	plan.Schema = arrow.NewSchema(table.Rows.Schema().Fields(), nil)
	j, err := start(ctx, files, plan, Append, fields)
	if err != nil {
		return nil, nil, err
	}
	j.table, j.loan = table, loan
	return j, table.Rows, nil
}

// readFields takes the Parquet fields of an Iceberg table from the statement's marker.
func (s *fileSet) readFields(ctx context.Context) error {
	e, err := s.files.Stat(ctx, markerURL(s.plan))
	if err != nil {
		return err
	}
	f, err := s.files.File(e)
	if err != nil {
		return err
	}
	r, err := f.OpenRange(ctx, 0, min(e.Size, iceberg.MaxMetadataBytes))
	if err != nil {
		return err
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	s.options.Format = writer.Parquet
	return json.Unmarshal(data, &s.options.Fields)
}

// commitTable adds the job's visible files to its table. It removes them if the table has
// certainly not received them.
func (j *Job) commitTable(ctx context.Context, visible []string) error {
	files := make([]iceberg.NewFile, len(visible))
	for i, p := range j.parts {
		files[i].URL = visible[i]
		for folder := range strings.Lines(strings.ReplaceAll(p.partition, "/", "\n")) {
			_, escaped, _ := strings.Cut(strings.TrimSuffix(folder, "\n"), "=")
			value, err := url.PathUnescape(escaped)
			if err != nil {
				return err
			}
			files[i].Partition = append(files[i].Partition, value)
		}
	}
	err := j.table.Commit(ctx, files)
	if err != nil && sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome {
		_ = removeAll(ctx, j.files, visible) // No reader of the table sees a file that is left.
	}
	return err
}
