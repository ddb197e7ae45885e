package tablewrite

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/gateway/internal/retry"
	"skein/internal/base/writepath"
)

// uploaded is the path of whole rows that go through one upload per worker, and are staged before the commit.
type uploaded struct {
	small *smallWrite // nil for a large write, which streams its rows as they arrive
}

func (uploaded) name() writepath.Name { return writepath.Upload }

func (u uploaded) send(ctx context.Context, w *Writer) error {
	if u.small != nil {
		return u.small.upload(ctx, w)
	}
	return w.finishLarge(ctx, w.finishRows)
}

// finishLarge ends the uploads of rows, and then stages the deletes. The write thus has one upload on a worker at a time.
// After an error, the transaction has ended.
func (w *Writer) finishLarge(ctx context.Context, finishRows func(context.Context) error) error {
	w.txn.startHeartbeat(ctx) // It must outlast the uploads.
	err := finishRows(ctx)
	if err == nil {
		err = w.sendDeletes(ctx)
	}
	if err != nil {
		w.Abort()
	}
	return err
}

// finishRows sends what a large write still holds, and waits until all its rows are staged.
func (w *Writer) finishRows(ctx context.Context) error {
	w.DisablePresplit()
	defer w.kept.drop()
	if err := w.streamHeld(ctx); err != nil {
		return err
	}
	for {
		err := w.uploads.finish()
		if err == nil {
			return nil
		}
		if err = w.resend(ctx, err); err != nil {
			return err
		}
	}
}

// streaming reports whether the write has begun to upload rows.
func (w *Writer) streaming() bool { return len(w.uploads) > 0 || w.handover.staged != nil }

// stream sends one batch of a write that is too large to hold.
func (w *Writer) stream(ctx context.Context, b *columnar.Batch) error {
	if !w.streamed {
		if err := w.claimAtFirstRow(b); err != nil {
			return err
		}
		w.streamed = true
	}
	if err := w.renewStreamed(ctx); err != nil {
		return err
	}
	if err := w.kept.add(b, w.Schema()); err != nil {
		w.cfg.Logger.Info("a write continues without a copy of its rows", "table", w.table.QualifiedName(), "err", err)
		for _, u := range w.uploads {
			u.stream.SetRepeatable(false)
		}
	}
	err := w.presplit(ctx, b)
	if err == nil {
		err = w.send(ctx, b)
	}
	return w.resend(ctx, err)
}

// send routes one batch to the uploads of its tablets.
func (w *Writer) send(ctx context.Context, b *columnar.Batch) error {
	w.handover.sending.Lock()
	defer w.handover.sending.Unlock()
	if err := w.handover.complete(w); err != nil {
		return err
	}
	switch {
	case w.patch() != nil:
		return w.patch().note(w.sendPatch(ctx, b))
	case w.table.Keyless():
		return w.sendKeyless(ctx, b)
	}
	var parts []*writePart
	err := w.rerouting(ctx, func() (err error) {
		if parts, err = w.route(b); err != nil {
			return err
		}
		return w.openStream(ctx, parts...)
	})
	if err != nil {
		return err
	}
	return w.uploads.send(parts, b)
}

// openStream assigns an upload to each part that has none. Streamed rows cannot be rerouted, so it first sends Begin,
// which keeps their tablets from being split or merged.
func (w *Writer) openStream(ctx context.Context, parts ...*writePart) error {
	parts = slices.DeleteFunc(slices.Clone(parts), func(p *writePart) bool { return p.upload != nil })
	if len(parts) == 0 {
		return nil
	}
	w.txn.startHeartbeat(ctx)
	refused := w.txn.begin(ctx, parts)
	if refused != nil && !retry.NeedsReplan(refused) {
		return refused
	}
	// The tablets that have begun stay in the transaction when the rows of the others are rerouted.
	parts = slices.DeleteFunc(parts, func(p *writePart) bool { return !p.begun })
	if err := w.handover.open(ctx, w, parts); err != nil {
		return err
	}
	return refused
}
