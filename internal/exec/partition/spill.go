package partition

import (
	"context"

	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/sqlstate"
)

// Blocks are spilled while less than 1/freePart of the budget is free.
const freePart = 4

// canSpill reports whether another block may go to disk. The index of the pages stays in memory, so the blocks must be
// large, and it must not outgrow them.
func (p *Rows) canSpill() bool {
	return p.file.hasRoom() && p.blockBytes() >= threshold.SpilledBlockBytes.Int() && p.file.indexBytes <= p.share/2
}

// isShort reports whether the rows should take no more memory.
func (p *Rows) isShort() bool {
	held := p.acct.Held()
	return held+int64(p.blockBytes()) > p.share || held >= int64(p.blockBytes()) && p.budgetIsShort()
}

func (p *Rows) budgetIsShort() bool {
	budget := mem.BudgetOf(p.acct)
	return mem.Headroom(budget) < mem.Limit(budget)/freePart
}

// recycle spills the newest block, which is still in the cache, and gives its memory to the next one. The older blocks
// stay unless others need their memory. If the disk is full, next gets nothing.
func (p *Rows) recycle(ctx context.Context, next *block) error {
	last := p.last()
	if written, err := p.write(ctx, last); !written {
		return err
	}
	last.store.Reset()
	*next = block{store: last.store, room: last.room, hashes: last.hashes[:0], starts: last.starts[:0], recycled: true}
	last.store, last.hashes, last.starts = nil, nil, nil
	return p.evict(ctx, len(p.blocks)-1, func() bool { return p.budgetIsShort() || p.acct.Held() > p.share+int64(p.blockBytes()) })
}

// evict spills and frees some of the first n blocks, the newest first, for as long as that is needed and possible.
func (p *Rows) evict(ctx context.Context, n int, needed func() bool) error {
	for i := n - 1; i >= 0 && needed() && p.canSpill(); i-- {
		b := p.blocks[i]
		if b.store == nil {
			continue
		}
		if written, err := p.write(ctx, b); !written {
			return err
		}
		p.release(b)
	}
	return nil
}

// write copies the rows of a block to pages, and reports whether it has. A full disk is no error, because the rows'
// groups may still fit in memory.
func (p *Rows) write(ctx context.Context, b *block) (written bool, err error) {
	var reader Reader
	pages := make([][]page, Count)
	for i := 0; i < Count && err == nil; i++ {
		err = reader.eachOfBlock(ctx, p, b, Range{i, i + 1}, func(in *piece) error {
			added, err := p.file.write(in.gatherStored(), in.hashes)
			pages[i] = append(pages[i], added)
			return err
		})
	}
	if err == nil {
		err = p.file.flush()
	}
	if err == nil {
		b.pages = pages
		return true, nil
	}
	p.file.failed = true
	if sqlstate.CodeOf(err) == sqlstate.DiskFull {
		return false, nil
	}
	return false, err
}
