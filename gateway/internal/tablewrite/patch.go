package tablewrite

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/internal/base/batchsize"
	"skein/internal/base/writepath"
	"skein/internal/exec/rowrules"
	"skein/planner"
	"skein/sqlstate"
)

// Patch describes an UPDATE that sends the workers only its changed columns. Each row stays in its tablet.
type Patch struct {
	// Changed are the ordinals of the columns that get new values.
	Changed []int
	// Needed says by ordinal which columns the writer reads: the assigned ones, and the inputs of the table's rules.
	Needed []bool
	rules  *catalog.Table // has only the rules that the UPDATE can break
}

// NewPatch returns the Patch of an UPDATE that assigns some columns. These must not change a row's key
// or its tablet.
func NewPatch(ctx context.Context, table *catalog.Table, assigned []int) (*Patch, error) {
	rules := *table
	rules.Columns, rules.Checks, rules.Indexes = slices.Clone(table.Columns), nil, nil
	p := &Patch{Needed: make([]bool, len(table.Columns)), rules: &rules}
	need := func(ordinals []int) {
		for _, at := range ordinals {
			p.Needed[at] = true
		}
	}
	for at := range rules.Columns {
		if c := &rules.Columns[at]; c.Generated != "" || slices.Contains(assigned, at) {
			p.Changed = append(p.Changed, at)
		} else {
			c.Nullable, c.MaxLength, c.Declared, c.Domain = true, 0, catalog.Declared{}, nil
		}
	}
	inputs, err := rowrules.GeneratedFrom(ctx, table)
	need(slices.Concat(assigned, inputs))
	for _, check := range table.Checks {
		// A valid CHECK holds for the values that stay.
		if columns := table.Ordinals(check.Columns); check.NotValid || len(columns) == 0 || table.MayChange(columns, assigned) {
			need(columns)
			rules.Checks = append(rules.Checks, check)
		}
	}
	for _, x := range table.Indexes {
		checked := x.Unique || x.Computed() && !x.Keyless()
		if columns := table.Ordinals(x.Columns); checked && table.MayChange(columns, assigned) {
			rules.Indexes = append(rules.Indexes, x)
			need(columns)
		}
	}
	for _, key := range table.ForeignKeys {
		if columns := table.Ordinals(key.Columns); table.MayChange(columns, assigned) {
			need(columns)
		}
	}
	return p, err
}

// ManyRowsIn reports whether a table has enough rows for a Patch. Before it returns false, it refreshes the statistics
// if they lack one of the table's tablets or may predate a large write of this gateway.
func (c *Client) ManyRowsIn(ctx context.Context, table *catalog.Table) bool {
	snap, least := c.cfg.Cluster.Current(), uint64(batchsize.PatchRows)
	unknown := func(t catalog.Tablet) bool { return !snap.Reported(t.ID) }
	if snap.TableSize(table.ID).Rows < least && (c.cfg.grown.Swap(false) || slices.ContainsFunc(table.Tablets, unknown)) {
		snap = c.cfg.Cluster.Monitor.RefreshLeaders(ctx)
	}
	return snap.TableSize(table.ID).Rows >= least
}

// patched is the path of an UPDATE that uploads only row ids and changed columns.
type patched struct {
	*Patch
	schema *arrow.Schema // of its streams
	// interrupted says that a stream has failed for a cause that whole rows may avoid.
	interrupted bool
}

func (*patched) name() writepath.Name { return writepath.Patch }

func (p *patched) send(ctx context.Context, w *Writer) error {
	return w.finishLarge(ctx, func(ctx context.Context) error { return p.note(w.finishRows(ctx)) })
}

// patch returns the writer's path if it is a patch, or nil.
func (w *Writer) patch() *patched {
	p, _ := w.path.(*patched)
	return p
}

// StartPatch prepares the writer for WritePatch, which then replaces Write. Assigned must be set.
func (w *Writer) StartPatch(ctx context.Context, p *Patch) (err error) {
	fields := []arrow.Field{{Name: planner.RowIDName, Type: catalog.BigInt}}
	for _, at := range p.Changed {
		fields = append(fields, w.Schema().Field(at))
	}
	w.path = &patched{Patch: p, schema: arrow.NewSchema(fields, nil)}
	w.DisablePresplit()
	w.rules, err = rowrules.New(w.opts.State.Context(ctx), p.rules, w.cfg.Budget)
	return err
}

// WritePatch adds the new versions of rows that were passed to Delete. The batch has their tablets, their
// row ids, and a vector per column of the table. Only the Needed columns must have the rows' values.
func (w *Writer) WritePatch(ctx context.Context, b *columnar.Batch) error {
	if b.Rows() == 0 {
		return nil
	}
	width := len(w.table.Columns)
	rows := &columnar.Batch{Cols: slices.Concat(b.Cols[2:2+width], b.Cols[:2]), Len: b.Len, Sel: b.Sel}
	return w.rules.Apply(ctx, rows, func(rows *columnar.Batch) error {
		w.rows += int64(rows.Rows())
		if err := w.pending.Note(ctx, w.cfg.Budget, w.table, rows, w.Assigns); err != nil {
			return err
		}
		sent := &columnar.Batch{Cols: []*columnar.Vector{rows.Cols[width+1]}, Len: rows.Len, Sel: rows.Sel}
		for _, at := range w.patch().Changed {
			sent.Cols = append(sent.Cols, rows.Cols[at])
		}
		sent.Cols = append(sent.Cols, rows.Cols[width])
		if !w.streaming() { // A patch is never a small write.
			return w.stream(ctx, sent)
		}
		return w.hold(ctx, sent)
	})
}

// sendPatch sends each row to its tablet, which the last column has.
func (w *Writer) sendPatch(ctx context.Context, b *columnar.Batch) error {
	last := len(b.Cols) - 1
	tablets, err := b.Cols[last].Flatten()
	if err != nil {
		return err
	}
	parts, err := w.partsOfTablets(b, columnar.Values[int64](tablets)[:b.Len])
	if err != nil {
		return err
	}
	if err := w.openStream(ctx, parts...); err != nil {
		return err
	}
	return w.uploads.send(parts, &columnar.Batch{Cols: b.Cols[:last], Len: b.Len, Sel: b.Sel})
}

// partsOfTablets is route for rows whose tablets are known.
func (w *Writer) partsOfTablets(b *columnar.Batch, tablets []int64) ([]*writePart, error) {
	if ordinal := w.ordinalOf(catalog.TabletID(tablets[0])); ordinal >= 0 && leadingRun(tablets) == len(tablets) {
		return []*writePart{w.part(ordinal)}, nil
	}
	ordinal := -1
	w.ordinals = slices.Grow(w.ordinals[:0], b.Len)[:b.Len]
	err := batchutil.EachRow(b, func(row int) error {
		if id := catalog.TabletID(tablets[row]); ordinal < 0 || w.table.Tablets[ordinal].ID != id {
			if ordinal = w.ordinalOf(id); ordinal < 0 {
				return cluster.TabletsChanged(w.table)
			}
		}
		w.ordinals[row] = int32(ordinal)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return w.selectRows(b), nil
}

// note returns the error of a stream, and records whether whole rows may avoid it.
func (p *patched) note(err error) error {
	if err != nil && (retry.IsTransient(err) || sqlstate.CodeOf(err) == sqlstate.SerializationFailure) {
		p.interrupted = true
	}
	return err
}

// PatchInterrupted reports whether a stream of changed columns has failed before the commit, for a cause that whole
// rows may avoid. Unlike whole rows, a patch needs the old rows on the worker that receives it.
func (w *Writer) PatchInterrupted() bool { return w.patch() != nil && w.patch().interrupted }
