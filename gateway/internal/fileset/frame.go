package fileset

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/caller"
	"skein/internal/base/compat"
	"skein/internal/files/frames"
	"skein/internal/types/arrowtype"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Frame is Resolver.Files for a frame that the calling client offers. Its columns are those that an ingest would create,
// and the metadata key "arrow_type" has their catalog.Column.ArrowType. The key "integers" marks decimals that stand for integers.
func Frame(ctx context.Context, name string, cluster compat.Cluster) (*planner.FileSet, *arrow.Schema, error) {
	socket := caller.LocalOf(ctx).Frames
	if socket == "" {
		return nil, nil, sqlstate.New(sqlstate.UndefinedTable, "table %q does not exist", "pg_frame."+name).
			WithHint("Only the client of an embedded server can offer frames.")
	}
	frame, sent, err := frames.Describe(ctx, socket, name)
	if err != nil {
		return nil, nil, err
	}
	if sent.NumFields() == 0 {
		return nil, nil, sqlstate.New(sqlstate.InvalidTableDefinition, "the frame has no columns")
	}
	scan := &frameScan{frame, make([]error, sent.NumFields())}
	set := &planner.FileSet{Source: name, Stats: planner.TableStats{Rows: uint64(frame.Rows)}, Select: scan.selectRows}
	fields := sent.Fields()
	for i, f := range fields {
		c, err := frameColumn(f, cluster)
		if err != nil {
			c = catalog.Column{Type: catalog.Text, Nullable: true}
			scan.refusals[i], set.Unreadable = err, append(set.Unreadable, i)
		}
		marks := map[string]string{"arrow_type": c.ArrowType}
		if frames.HasIntegers(f) {
			marks["integers"] = "true"
		}
		fields[i] = arrow.Field{Name: f.Name, Type: c.Type, Nullable: c.Nullable, Metadata: arrow.MetadataFrom(marks)}
	}
	return set, arrow.NewSchema(fields, nil), nil
}

// frameColumn returns the column of a field, or the error of a statement that reads it.
func frameColumn(f arrow.Field, cluster compat.Cluster) (catalog.Column, error) {
	if reason, ok := f.Metadata.GetValue(frames.UnreadableKey); ok {
		return catalog.Column{}, sqlstate.New(sqlstate.DatatypeMismatch, "%s", reason).
			WithHint("Convert it, as with astype(str), or leave it out of the query.")
	}
	columns, err := arrowconv.Columns(arrow.NewSchema([]arrow.Field{f}, nil))
	if err != nil {
		return catalog.Column{}, err
	}
	// CREATE TABLE AS would store these orders, so they need their gates.
	if frames.HasNumbers(f) && cluster.Open(compat.Variants) {
		columns[0].ArrowType = arrowtype.RememberNumbers(f)
	}
	if labels, ok := f.Metadata.GetValue(arrowconv.CategoriesKey); ok && cluster.Open(compat.DeclaredTypes) {
		err = bind.DeclareCategories(&columns[0], catalog.Categories(labels))
	}
	return columns[0], err
}

// frameScan is a frame whose scan is not planned yet.
type frameScan struct {
	frame    frames.Frame
	refusals []error // for each column, nil if it can be read
}

// selectRows implements planner.FileSet.Select.
func (s *frameScan) selectRows(ctx context.Context, projection []int, filter planner.Expr, demand planner.FileDemand) (*planner.FileSet, error) {
	for _, c := range projection {
		if s.refusals[c] != nil {
			return nil, s.refusals[c]
		}
	}
	frame := s.frame
	if err := frame.Announce(ctx, projection, filter, demand); err != nil {
		return nil, err
	}
	if demand.Rows > 0 {
		frame.Rows = min(frame.Rows, demand.Rows)
	}
	files, err := frame.Files(len(s.refusals))
	if err != nil {
		return nil, err
	}
	var all []bool
	for _, f := range files {
		all = append(all, slices.Repeat([]bool{true}, len(f.Parts))...)
	}
	return &planner.FileSet{
		Source: frame.Name, Files: files, Stats: planner.TableStats{Rows: uint64(frame.Rows)},
		MayMatch: func([]int, planner.Expr) []bool { return all },
	}, nil
}
