package manifest

import (
	"slices"

	"skein/storage/internal/idlist"
	"skein/storage/internal/segment"
)

// This file leads from positions to RowIDs, for any entry. Only a member of a sorted run needs the reader.

// IDReader reads the stored ids of sorted runs. A list is valid only during use, which must not call the reader.
type IDReader interface {
	// WithRowIDs calls use with the ids of a member's rows.
	WithRowIDs(id uint64, meta *segment.Meta, use func(idlist.List) error) error
	// WithIDMap calls use with a part of a run's id map.
	WithIDMap(run uint64, part int, use func(idlist.List) error) error
}

// ReadIDs appends the RowIDs of the rows [from, to).
func (s *Entry) ReadIDs(r IDReader, dst []int64, from, to int) ([]int64, error) {
	if s.Member == nil {
		return s.AppendRowIDs(dst, from, to), nil
	}
	if run := s.Member.Run; run.MapParts() == 0 {
		run.recent.noteRead(s.Member, from, to)
	}
	out := dst // Only this copy escapes.
	err := r.WithRowIDs(s.ID, s.Meta, func(l idlist.List) (err error) {
		out, err = l.Append(out, from, to)
		return err
	})
	return out, err
}

// ReadID returns the RowID of the row at a position.
func (s *Entry) ReadID(r IDReader, row int) (uint64, error) {
	if s.Member == nil {
		return s.RowID(row), nil
	}
	ids, err := s.ReadIDs(r, nil, row, row+1)
	if err != nil {
		return 0, err
	}
	return uint64(ids[0]), nil
}

// ReadIDsAt returns the RowIDs of the rows at some positions, which may have any order.
func (s *Entry) ReadIDsAt(r IDReader, rows []int) ([]uint64, error) {
	ids := make([]uint64, len(rows))
	if s.Member == nil || len(rows) == 0 {
		for i, row := range rows {
			ids[i] = s.RowID(row)
		}
		return ids, nil
	}
	return ids, r.WithRowIDs(s.ID, s.Meta, func(l idlist.List) (err error) {
		var read []int64
		from, to := slices.Min(rows), slices.Max(rows)+1
		if dense := len(rows)*idlist.FrameRows/4 >= to-from; dense {
			read, err = l.Append(nil, from, to)
			for i := 0; err == nil && i < len(rows); i++ {
				ids[i] = uint64(read[rows[i]-from])
			}
			return err
		}
		for i, row := range rows {
			if read, err = l.Append(read[:0], row, row+1); err != nil {
				return err
			}
			ids[i] = uint64(read[0])
		}
		return nil
	})
}

// ReadIDZones returns the least and the greatest RowID of each block of segment.BlockRows rows.
func (s *Entry) ReadIDZones(r IDReader) ([]idlist.Zone, error) {
	zones := make([]idlist.Zone, (s.Meta.Rows+segment.BlockRows-1)/segment.BlockRows)
	if s.Member == nil {
		for b := range zones {
			zones[b] = idlist.Zone{Min: s.RowID(b * segment.BlockRows), Max: s.RowID(min((b+1)*segment.BlockRows, s.Meta.Rows) - 1)}
		}
		return zones, nil
	}
	const blockFrames = segment.BlockRows / idlist.FrameRows
	return zones, r.WithRowIDs(s.ID, s.Meta, func(l idlist.List) error {
		for frame := range l.Frames() {
			block, z := &zones[frame/blockFrames], l.Zone(frame)
			if frame%blockFrames == 0 {
				*block = z
			}
			block.Min, block.Max = min(block.Min, z.Min), max(block.Max, z.Max)
		}
		return nil
	})
}

// ReadRowsIn returns the positions of the rows whose RowIDs lie in [first, end).
func (s *Entry) ReadRowsIn(r IDReader, first, end uint64) (Rows, error) {
	rows := make(Rows, (s.Meta.Rows+63)/64)
	if s.Member == nil {
		from, to := s.RowsBelow(first), s.RowsBelow(end)
		for k := range rows {
			rows[k] = wordMask(k<<6, from, to)
		}
		return rows, nil
	}
	return rows, s.eachFrame(r, first, end, func(row int, ids []int64) {
		for i, id := range ids {
			if uint64(id)-first < end-first {
				rows[(row+i)>>6] |= 1 << ((row + i) & 63)
			}
		}
	})
}

// eachFrame visits the frames of a member that may have an id in [first, end), each with its first row.
func (s *Entry) eachFrame(r IDReader, first, end uint64, visit func(row int, ids []int64)) error {
	if first >= end || s.Member.MaxID < first || s.Member.MinID >= end {
		return nil
	}
	scratch := scratches.Get().(*idlist.Scratch)
	defer scratches.Put(scratch)
	return r.WithRowIDs(s.ID, s.Meta, func(l idlist.List) error {
		for frame := range l.Frames() {
			if z := l.Zone(frame); z.Max < first || z.Min >= end {
				continue
			}
			ids, err := l.Frame(scratch, frame)
			if err != nil {
				return err
			}
			visit(frame*idlist.FrameRows, ids)
		}
		return nil
	})
}

// Load returns an entry that knows the ids and the commit timestamps of the rows [from, to) by position, so that the
// methods without a reader work for those rows. For a member it is a private copy, of up to 24 bytes per row.
func (s *Entry) Load(r IDReader, from, to int) (*Entry, error) {
	if s.Member == nil {
		return s, nil
	}
	ids, err := s.ReadIDs(r, nil, from, to)
	if err != nil {
		return nil, err
	}
	run := s.Member.Run
	out := s.InRun(run)
	out.Member.loaded, out.Member.loadedFrom, out.Commits = ids, from, []CommitRun{{TS: run.MaxTS}}
	for i := 0; i < len(ids) && run.MinTS < run.MaxTS; i++ {
		if ts := run.CommittedAt(uint64(ids[i])); i == 0 {
			out.Commits[0].TS = ts
		} else if ts != out.Commits[len(out.Commits)-1].TS {
			out.Commits = append(out.Commits, CommitRun{uint32(from + i), ts})
		}
	}
	return out, nil
}
