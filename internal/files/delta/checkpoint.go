package delta

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/files/lake"
	"skein/internal/files/parquetread"
	"skein/internal/files/store"
	"skein/internal/types/datum"
)

// decoders is how many goroutines decode the columns of a checkpoint.
const decoders = 4

// checkpointFile is a Parquet checkpoint, one of its parts, or a sidecar.
type checkpointFile struct {
	*parquetread.File
	segment *segment
	url     string
}

func isParquet(e store.Entry) bool { return strings.HasSuffix(e.URL, ".parquet") }

// isLarge reports whether a checkpoint file is too large to read whole. Binding then reads only its outline.
func isLarge(e store.Entry) bool { return isParquet(e) && e.Size > smallCommit }

func (s *segment) openParquet(ctx context.Context, e store.Entry) (*checkpointFile, error) {
	f, err := s.store.File(e)
	if err != nil {
		return nil, err
	}
	file, err := parquetread.Open(ctx, f)
	return &checkpointFile{file, s, e.URL}, err
}

// errDone ends the reading of a checkpointFile early.
var errDone = errors.New("no more actions are needed")

// read passes on the actions of some kinds.
func (f *checkpointFile) read(ctx context.Context, adds func(*addColumn) error, other func(action) error, kinds ...string) error {
	var groups, columns []int
	var names []string
	for i := range f.RowGroups() {
		groups = append(groups, i)
	}
	for i, field := range f.Schema().Fields() {
		if slices.Contains(kinds, field.Name) {
			columns, names = append(columns, i), append(names, field.Name)
		}
	}
	rows, err := f.Read(ctx, groups, columns, decoders)
	if err != nil {
		return err
	}
	defer rows.Close()
	for err == nil {
		var b *columnar.Batch
		if b, err = rows.Next(); b == nil {
			break
		}
		for i := 0; i < len(names) && err == nil; i++ {
			if names[i] == "add" {
				err = adds(f.addColumn(b.Cols[i]))
			} else {
				err = f.actions(names[i], b.Cols[i], other)
			}
		}
	}
	if errors.Is(err, errDone) {
		return nil
	}
	return err
}

func (f *checkpointFile) actions(kind string, v *columnar.Vector, visit func(action) error) error {
	for row, left := 0, v.Len-v.NullCount(); left > 0; row++ {
		if v.IsNull(row) {
			continue
		}
		var a action
		if left--; convert(map[string]any{kind: valueAt(v, row, kind)}, &a) != nil {
			return f.malformed(kind)
		}
		if err := visit(a); err != nil {
			return err
		}
	}
	return nil
}

func (f *checkpointFile) malformed(kind string) error {
	return f.segment.damaged("an action %s of %s is malformed", kind, f.url)
}

// outline returns a block with the protocol and the metadata, and with totals from a sample.
func (f *checkpointFile) outline(ctx context.Context) (*block, error) {
	b := new(block)
	if err := f.read(ctx, func(c *addColumn) error {
		for row := 0; row < c.Len && b.totals.Files < lake.BatchFiles; row++ {
			if !c.IsNull(row) {
				e, err := c.at(row)
				if err != nil {
					return err
				}
				b.totals = lake.Totals{Files: b.totals.Files + 1, Rows: b.totals.Rows + e.estimatedRows()}
			}
		}
		if b.totals.Files < lake.BatchFiles {
			return nil
		}
		var actions int64
		for _, g := range f.RowGroups() {
			actions += g.Rows
		}
		b.totals = lake.Totals{Files: actions, Rows: b.totals.Rows / b.totals.Files * actions}
		return errDone
	}, nil, "add"); err != nil {
		return nil, err
	}
	return b, f.read(ctx, nil, func(a action) error {
		b.protocol, b.metadata = cmp.Or(b.protocol, a.Protocol), cmp.Or(b.metadata, a.MetaData)
		if b.protocol != nil && b.metadata != nil {
			return errDone
		}
		return nil
	}, "metaData", "protocol")
}

// convert decodes a result of valueAt as if it were JSON from a commit.
func convert(value, into any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// valueAt returns the value of a named field of a checkpoint for encoding/json.
func valueAt(v *columnar.Vector, row int, name string) any {
	if v.IsNull(row) || strings.HasSuffix(name, "_parsed") {
		return nil
	}
	switch t := v.Type.(type) {
	case *arrow.StructType:
		object := make(map[string]any, t.NumFields())
		for i, child := range v.Children {
			object[t.Field(i).Name] = valueAt(child, row, t.Field(i).Name)
		}
		return object
	case *arrow.ListType:
		from, to := v.Elements(row)
		if entries := v.Children[0].Children; (name == "partitionValues" || name == "configuration") && len(entries) == 2 && entries[0].Type.ID() == arrow.STRING {
			object := make(map[string]any, to-from)
			for i := from; i < to; i++ {
				object[string(entries[0].BytesAt(i))] = valueAt(entries[1], i, "")
			}
			return object
		}
		var list []any
		for i := from; i < to; i++ {
			list = append(list, valueAt(v.Children[0], i, ""))
		}
		return list
	}
	return datum.At(v, row)
}
