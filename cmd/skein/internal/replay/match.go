package replay

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"sync"

	"skein/cmd/skein/internal/backupstore"
)

// matcher finds the rows of a table's files that are not restored: the changes after the moment, the deletes,
// and one equal row for each delete.
type matcher struct {
	*Replay
	table    *Table
	progress *backupstore.Progress
	hasher   hasher

	mu      sync.Mutex
	deleted bloom
	sorter  sorter
	omitted *rowSet
}

// findOmitted fills the table's bitmap, which has size bytes, and returns how many bits it has set.
func (t *Table) findOmitted(ctx context.Context, size int64, progress *backupstore.Progress) (int64, error) {
	r, deletes := t.changes.replay, t.changes.deletes
	spill := &scratch{limit: r.Memory / 16}
	defer spill.close()
	m := &matcher{Replay: r, table: t, progress: progress, hasher: newHasher(), omitted: newRowSet(spill),
		deleted: make(bloom, 1+min(deletes, int64(r.Memory/4/8))), sorter: sorter{spill: spill, limit: r.Memory / 2 / entryBytes}}
	// The changes come first, so that the rows of a large copy are sorted only if a delete may match them.
	err := m.scan(ctx, func(p *piece) bool { return p.Partial || p.Changes && deletes > 0 }, m.addChanges)
	if err == nil && deletes > 0 {
		err = m.scan(ctx, func(p *piece) bool { return !p.Changes }, m.addCopied)
	}
	if err == nil {
		err = m.match(ctx)
	}
	if err != nil {
		return 0, err
	}
	t.omitted = &stream{in: r.scratch}
	return m.omitted.count, m.omitted.writeBitmap(ctx, t.omitted, size, int64(r.Memory/2))
}

// scan passes the batches of some files to add, with the number of their first row. A table without deletes needs no hashes.
func (m *matcher) scan(ctx context.Context, wanted func(*piece) bool, add func(b batch, first int64, hashes []hash) error) error {
	all := groups(m.table.pieces(), func(p *piece) (bool, error) { return wanted(p), nil })
	return Each(ctx, m.Jobs, all, func(ctx context.Context, group []*piece) error {
		if err := m.hashing.Acquire(ctx, 1); err != nil {
			return err
		}
		defer m.hashing.Release(1)
		r := m.table.read(ctx, group, m.progress)
		defer r.close()
		var hashes []hash
		for {
			more, err := r.next()
			if more && m.table.changes.deletes > 0 {
				hashes, err = m.hasher.hashRows(hashes[:0], r.batch)
			}
			if !more || err != nil {
				return err
			}
			if err := add(r.batch, r.piece.first+r.offset, hashes); err != nil {
				return err
			}
		}
	})
}

func (m *matcher) addChanges(b batch, first int64, hashes []hash) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := 0; i < b.rows && err == nil; i++ {
		switch row := first + int64(i); {
		case int64(b.times.Value(i)) > m.Moment:
			err = m.omitted.add(row)
		case hashes == nil:
		case b.kinds.Value(i) == "delete":
			m.deleted.add(hashes[i])
			err = cmp.Or(m.omitted.add(row), m.sorter.add(entry{hashes[i], deleteRow}))
		default:
			err = m.sorter.add(entry{hashes[i], row})
		}
	}
	return err
}

func (m *matcher) addCopied(_ batch, first int64, hashes []hash) error {
	var candidates []entry
	for i, h := range hashes {
		if m.deleted.mayHave(h) { // The filter no longer changes.
			candidates = append(candidates, entry{h, first + int64(i)})
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.sorter.add(candidates...)
}

// match omits, for each delete, the earliest row with its hash.
func (m *matcher) match(ctx context.Context) error {
	var current hash
	var pending, unmatched int64
	err := m.sorter.finish(ctx, func(e entry) error {
		if e.hash != current {
			current, pending, unmatched = e.hash, 0, unmatched+pending
		}
		if e.row == deleteRow {
			pending++
		} else if pending > 0 {
			pending--
			return m.omitted.add(e.row)
		}
		return nil
	})
	if unmatched += pending; err == nil && unmatched > 0 {
		return inconsistent("the table lacks %d of the rows that its changes delete", unmatched)
	}
	return err
}

// rowSet collects distinct row numbers in any order.
type rowSet struct {
	count  int64
	list   stream
	writer *bufio.Writer
}

func newRowSet(in *scratch) *rowSet {
	s := &rowSet{list: stream{in: in}}
	s.writer = bufio.NewWriterSize(&s.list, runBuffer)
	return s
}

func (s *rowSet) add(row int64) error {
	s.count++
	_, err := s.writer.Write(binary.AppendUvarint(s.writer.AvailableBuffer(), uint64(row)))
	return err
}

// writeBitmap writes the set as size bytes. It reads the list once for each window of so many bytes.
func (s *rowSet) writeBitmap(ctx context.Context, to io.Writer, size, window int64) error {
	if err := s.writer.Flush(); err != nil {
		return err
	}
	bits := make([]byte, min(size, window))
	for start := int64(0); start < size; start += window {
		clear(bits)
		list := bufio.NewReaderSize(s.list.reader(), runBuffer)
		for n := range s.count {
			row, err := binary.ReadUvarint(list)
			if err != nil || n%cancelEvery == 0 && ctx.Err() != nil {
				return cmp.Or(err, context.Cause(ctx))
			}
			if at := int64(row/8) - start; at >= 0 && at < window {
				bits[at] |= 1 << (row % 8)
			}
		}
		if _, err := to.Write(bits[:min(window, size-start)]); err != nil {
			return err
		}
	}
	return nil
}
