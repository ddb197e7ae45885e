package tablewrite

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/gateway/internal/retry"
)

func (w *Writer) streaming() bool { return len(w.uploads) > 0 || w.handover.staged != nil }

// stream sends one batch of a write that is too large to hold.
func (w *Writer) stream(ctx context.Context, b *columnar.Batch) error {
	if err := renewStreamed(ctx, w); err != nil {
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
	case w.patch != nil:
		return w.patch.note(w.sendPatch(ctx, b))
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
