package flightproto

import (
	"fmt"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
)

// Run is consecutive rows of an upload that belong to one tablet.
type Run struct {
	Tablet catalog.TabletID
	Rows   int
}

// ShortRun is the most rows of a run that shares its message with others. A longer run should be
// sent alone, so that the worker need not copy it.
const ShortRun = smallRows

// maxRunsAhead bounds the runs that are announced before their rows arrive. A sender has at most one for each tablet,
// and one for each buffered row.
const maxRunsAhead = 1 << 20

// RoutedBatch is a batch of an upload with the tablets of its rows.
type RoutedBatch struct {
	Batch *columnar.Batch
	Runs  []Run // cover the selected rows, in their order
	// MetadataVersion is a metadata version that includes the tablets.
	MetadataVersion uint64
}

// SendRouted is Send for a stream with WriteHeader.several_tablets.
func (w *Writer) SendRouted(b RoutedBatch) error {
	if w.batches.runs == nil {
		w.batches.runs = &pendingRuns{}
	}
	pending := &w.batches.runs.list
	pending.MetadataVersion = b.MetadataVersion
	for _, run := range b.Runs {
		if last := len(pending.Rows) - 1; last >= 0 && pending.TabletIds[last] == uint64(run.Tablet) {
			pending.Rows[last] += uint32(run.Rows)
		} else {
			pending.TabletIds, pending.Rows = append(pending.TabletIds, uint64(run.Tablet)), append(pending.Rows, uint32(run.Rows))
		}
	}
	return w.Send(b.Batch)
}

// pendingRuns wait for the next message with rows.
type pendingRuns struct{ list pb.WriteRuns }

// take returns the app_metadata of that message. p may be nil.
func (p *pendingRuns) take() ([]byte, error) {
	if p == nil || len(p.list.Rows) == 0 {
		return nil, nil
	}
	raw, err := wire.Encode(&p.list, wire.MaxMessageBytes)
	p.list.TabletIds, p.list.Rows = p.list.TabletIds[:0], p.list.Rows[:0]
	return raw, err
}

// NextRouted is Next for an upload with a header. Its Batch is nil at the end.
func (r *UploadReader) NextRouted(header *pb.WriteHeader) (RoutedBatch, error) {
	if header.GetSeveralTablets() && r.upload.runs == nil {
		r.upload.runs = &announcedRuns{}
	}
	announced := r.upload.runs
	b, err := r.Next()
	switch {
	case err != nil:
		return RoutedBatch{}, err
	case b == nil && announced != nil && len(announced.runs) > 0:
		return RoutedBatch{}, wire.Malformed("a write ends before the rows that it has announced for tablet %d", announced.runs[0].Tablet)
	case b == nil:
		return RoutedBatch{}, nil
	case announced == nil:
		return RoutedBatch{b, []Run{{catalog.TabletID(header.GetTabletId()), b.Len}}, header.GetMetadataVersion()}, nil
	}
	runs, err := announced.take(b.Len)
	if err != nil {
		return RoutedBatch{}, r.upload.incomplete("A batch has %v.", err)
	}
	return RoutedBatch{b, runs, announced.version}, nil
}

// announcedRuns are the runs whose rows a worker has yet to receive.
type announcedRuns struct {
	runs    []Run
	version uint64
}

// add takes the app_metadata of a message. a may be nil.
func (a *announcedRuns) add(metadata []byte) error {
	if a == nil || len(metadata) == 0 {
		return nil
	}
	list := &pb.WriteRuns{}
	if err := wire.Decode(metadata, list, wire.MaxMessageBytes); err != nil {
		return err
	}
	if len(list.Rows) != len(list.TabletIds) || len(a.runs)+len(list.Rows) > maxRunsAhead || slices.Contains(list.Rows, 0) {
		return wire.Malformed("a write announces %d runs for %d tablets, or one without rows", len(list.Rows), len(list.TabletIds))
	}
	for i, rows := range list.Rows {
		a.runs = append(a.runs, Run{catalog.TabletID(list.TabletIds[i]), int(rows)})
	}
	a.version = max(a.version, list.GetMetadataVersion())
	return nil
}

// take returns the runs of the next rows.
func (a *announcedRuns) take(rows int) (runs []Run, err error) {
	for rows > 0 {
		if len(a.runs) == 0 {
			return nil, fmt.Errorf("%d rows without a tablet", rows)
		}
		next := &a.runs[0]
		n := min(rows, next.Rows)
		runs, rows = append(runs, Run{next.Tablet, n}), rows-n
		next.Rows -= n
		if next.Rows == 0 {
			a.runs = a.runs[1:]
		}
	}
	return runs, nil
}
