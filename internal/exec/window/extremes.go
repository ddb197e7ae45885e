package window

import (
	"bytes"
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// extremeKeys order the arguments of min or max, with the best one first.
type extremeKeys struct {
	words []uint64     // by row, if the type has exact prefixes
	keys  sorting.Keys // otherwise
}

func (k *extremeKeys) load(c *windowCall, p *partition) error {
	arg, largest := c.call.Args[0], c.fn.Extremum == aggregate.Maximum
	dt := p.w.store.Cols[arg].Type()
	if vec.ExactPrefixes(dt) {
		if err := mem.Extend(c.acct, &k.words, p.w.ready); err != nil {
			return err
		}
		return c.batches(p, 0, p.w.ready, func(b *columnar.Batch, first int) error {
			vec.Prefixes(k.words[first:][:b.Len], b.Cols[arg], nil, largest, 0)
			return nil
		})
	}
	in := arrow.NewSchema([]arrow.Field{{Type: dt, Nullable: true}}, nil)
	coder, err := sorting.NewKeyEncoder(in, []planner.SortKey{{Descending: largest}})
	if err != nil {
		return err
	}
	return c.batches(p, 0, p.w.ready, func(b *columnar.Batch, _ int) error {
		return coder.Encode(&k.keys, b.Cols[arg:], nil, b.Len, c.acct)
	})
}

// better returns how many rows at the start of a queue are better than row.
func (k *extremeKeys) better(queue []int32, row int) int {
	n := len(queue)
	if k.words != nil {
		for word := k.words[row]; n > 0 && k.words[queue[n-1]] >= word; {
			n--
		}
		return n
	}
	for key := k.keys.Key(row); n > 0 && bytes.Compare(k.keys.Key(int(queue[n-1])), key) >= 0; {
		n--
	}
	return n
}

// extremes computes a moving min or max with a monotonic queue, in which each row is better than all later ones.
func (c *windowCall) extremes(ctx context.Context, p *partition, result *rowstore.Column) error {
	var keys extremeKeys
	defer func() { keys.keys.Free(c.acct); mem.Free(c.acct, keys.words) }()
	if err := keys.load(c, p); err != nil {
		return err
	}
	picks, err := c.picks(p)
	if err != nil {
		return err
	}
	var queue []int32
	if err := mem.Extend(c.acct, &queue, len(picks)); err != nil {
		return err
	}
	defer mem.Free(c.acct, queue)
	head, tail := 0, 0 // the queue is queue[head:tail]; each row enters it once
	v, next := p.w.store.Cols[c.call.Args[0]], 0
	for i := range picks {
		if i%columnar.BatchRows == 0 {
			if err := execerr.Canceled(ctx); err != nil {
				return err
			}
		}
		s, e, err := c.frame.of(p, i)
		if err != nil {
			return err
		}
		for next = max(next, s); next < e; next++ {
			if !v.IsNull(next) {
				tail = head + keys.better(queue[head:tail], next)
				queue[tail] = int32(next)
				tail++
			}
		}
		for tail > head && int(queue[head]) < s {
			head++
		}
		picks[i] = pickNull
		if tail > head && s < e {
			picks[i] = queue[head]
		}
	}
	return c.pick(p, picks, result)
}
