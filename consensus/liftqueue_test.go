package consensus

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"skein/catalog"
	"skein/internal/metastore"
)

// liftingMeta ends each command with the next of its answers.
type liftingMeta struct {
	answers chan error
	bounds  []*catalog.TabletBounds
	sizes   []int // of the commands
}

func (m *liftingMeta) Local() *metastore.MetaSnapshot {
	return &metastore.MetaSnapshot{Bounds: m.bounds}
}

func (m *liftingMeta) command(_ context.Context, r metastore.Request) (metastore.TableReply, error) {
	list := r.(metastore.LiftBounds).Tablets
	m.sizes = append(m.sizes, len(list))
	if err := <-m.answers; err != nil {
		return metastore.TableReply{}, err
	}
	for _, l := range list {
		m.bounds = append(m.bounds, &catalog.TabletBounds{Tablet: l.Tablet, Number: l.Number})
	}
	slices.SortFunc(m.bounds, func(a, b *catalog.TabletBounds) int { return cmp.Compare(a.Tablet, b.Tablet) })
	return metastore.TableReply{}, nil
}

func TestWaitingLiftingsShareACommand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const tablets = liftingsPerCommand + 10
		q, meta := newLiftQueue(), &liftingMeta{answers: make(chan error)}
		submit := func(ctx context.Context, id catalog.TabletID, want error) {
			if err := q.submit(ctx, meta, metastore.Lifting{Tablet: id, Number: 1}); !errors.Is(err, want) {
				t.Errorf("tablet %d: %v, want %v", id, err, want)
			}
		}
		go submit(t.Context(), 1, ErrUnavailable)
		synctest.Wait()
		for i := range 2 * tablets { // Each tablet has two writers.
			go submit(t.Context(), catalog.TabletID(1+i/2), nil)
		}
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		submit(cancelled, tablets+1, context.Canceled)
		synctest.Wait()
		meta.answers <- ErrUnavailable
		close(meta.answers)
		synctest.Wait()
		if want := []int{1, liftingsPerCommand, 10}; !slices.Equal(meta.sizes, want) || len(meta.bounds) != tablets || len(q.waiting) > 0 {
			t.Errorf("commands of %v tablets have lifted %d, and %d wait", meta.sizes, len(meta.bounds), len(q.waiting))
		}
	})
}
