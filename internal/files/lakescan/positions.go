package lakescan

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/files/lake"
	"skein/sqlstate"
)

// vectorMagic starts the content of a deletion vector.
const vectorMagic = "\xD1\xD3\x39\x64"

// maxVectorBytes bounds a deletion vector. It covers two billion rows.
const maxVectorBytes = 256 << 20

// positionFields are the columns of a position delete file, with the ids that Iceberg reserves.
var positionFields = []field{
	{ID: 2147483546, Name: "file_path", Stored: []string{"file_path"}, typ: catalog.Text},
	{ID: 2147483545, Name: "pos", Stored: []string{"pos"}, typ: catalog.BigInt},
}

// bitmapBytes is the assumed memory of an empty bitmap.
const bitmapBytes = 256

// deletedPositions returns the deleted rows of a data file, except for those that a probe finds.
func (s *Scanner) deletedPositions(ctx context.Context, url string, rows int64, l *layout, account *mem.Account) (deleted *roaring64.Bitmap, err error) {
	if deleted = roaring64.New(); l.Vector != nil {
		if deleted, err = s.readVector(ctx, url, l.Vector, account); err != nil {
			return nil, err
		}
	}
	if err := s.loadDeletes(ctx, l); err != nil {
		return nil, err
	}
	for _, m := range []*member{&l.positions, &l.equalities} {
		if err := s.memory.collect(ctx, m, deleted); err != nil {
			return nil, err
		}
	}
	account.Close() // It has held the bytes of the vector.
	if err := reserveForFile(account, int64(deleted.GetSizeInBytes())); err != nil {
		return nil, err
	}
	if !deleted.IsEmpty() && deleted.Maximum() >= uint64(rows) {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "the table deletes position %d of %s, which has %d rows", int64(deleted.Maximum()), url, rows)
	}
	return deleted, nil
}

// reserveForFile accounts for the bitmap of the file that is being read, which cannot spill.
func reserveForFile(account *mem.Account, bytes int64) error {
	return mem.Overcommit(account, func() error { return account.Reserve(bytes) })
}

// positionLoad gives the positions in a group's delete files to its members. It keeps bitmaps
// while there is room, and spills the other positions.
type positionLoad struct {
	memory  *deleteMemory
	members []*member
	byPath  map[string][]int32 // indexes of members

	mu     sync.Mutex
	sorted *sorter // nil while there is room
	rows   rowList
}

func (s *Scanner) loadPositions(ctx context.Context, g *deleteGroup) error {
	p, files := &positionLoad{memory: s.memory, members: g.members, byPath: map[string][]int32{}}, g.deleteFiles()
	for i, m := range g.members {
		path := s.layouts[m.file].Path
		p.byPath[path] = append(p.byPath[path], int32(i))
	}
	err := s.readAll(ctx, len(files), func(i int) int64 { return s.Positions[files[i]].Size }, func(ctx context.Context, i int) error {
		file, err := openParquet(ctx, s.store, s.Positions[files[i]], positionFields, true, nil)
		if err != nil {
			return err
		}
		return file.each(ctx, []int{0, 1}, func(b *columnar.Batch) error {
			if b.Cols[0].NullCount()+b.Cols[1].NullCount() > 0 {
				return sqlstate.New(sqlstate.DataCorrupted, "the position delete file %s has a row without file_path or pos", file.url)
			}
			return p.add(ctx, files[i], b)
		})
	})
	if p.sorted != nil {
		defer p.sorted.Close()
		if err == nil {
			err = s.memory.store(ctx, g, p.sorted)
		}
	}
	return err
}

// add takes a batch of a delete file.
func (p *positionLoad) add(ctx context.Context, file int32, b *columnar.Batch) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	paths, positions := b.Cols[0], columnar.Values[uint64](b.Cols[1])
	for row := 0; row < b.Len; {
		path, from := paths.BytesAt(row), row
		for row < b.Len && bytes.Equal(paths.BytesAt(row), path) {
			row++
		}
		for _, at := range p.byPath[string(path)] {
			if p.members[at].applies.HasAny(file) {
				if err := p.note(at, positions[from:row]); err != nil {
					return err
				}
			}
		}
	}
	if p.sorted == nil {
		return nil
	}
	return p.sorted.add(ctx, p.rows.take())
}

// note adds deleted positions to a member's bitmap, or to p.rows.
func (p *positionLoad) note(at int32, positions []uint64) error {
	if p.sorted == nil {
		err := p.keep(p.members[at], positions)
		if !p.memory.spillsAfter(err) {
			return err
		}
		p.sorted, err = p.memory.newSorter(rowSchema)
		if err != nil {
			return err
		}
	}
	for _, position := range positions {
		p.rows.add(at, int64(position))
	}
	return nil
}

// keep adds positions to a member's bitmap, unless it fails.
func (p *positionLoad) keep(m *member, positions []uint64) error {
	if err := p.memory.checkRoom(); err != nil {
		return err
	}
	account := p.memory.kept.Account(memoryUser)
	if err := account.Reserve(int64(bitmapBytes + 2*len(positions))); err != nil {
		return err
	}
	before := int64(-bitmapBytes)
	if m.bitmap == nil {
		m.bitmap = roaring64.New()
	} else {
		before = int64(m.bitmap.GetSizeInBytes())
	}
	m.bitmap.AddMany(positions)
	account.Close() // The true growth replaces the estimate.
	mem.Charge(account, int64(m.bitmap.GetSizeInBytes())-before)
	return nil
}

// readVector returns the deletion vector of the data file at url.
func (s *Scanner) readVector(ctx context.Context, url string, v *lake.Vector, account *mem.Account) (*roaring64.Bitmap, error) {
	content, place := v.Inline, "the table's metadata"
	damaged := func(err error) error {
		return sqlstate.New(sqlstate.DataCorrupted, "the deletion vector of %s in %s is damaged: %w", url, place, err)
	}
	if content == nil {
		place = v.File.URL
		file, err := stat(ctx, s.store, v.File)
		if err != nil {
			return nil, err
		}
		if v.Offset < 0 || v.Length < 8 || v.Length > min(file.Size()-v.Offset, maxVectorBytes) {
			return nil, damaged(fmt.Errorf("it has %d bytes at offset %d of %d", v.Length, v.Offset, file.Size()))
		}
		if err := reserveForFile(account, 2*v.Length); err != nil {
			return nil, err
		}
		r, err := file.OpenRange(ctx, v.Offset, v.Length)
		if err != nil {
			return nil, err
		}
		framed := make([]byte, v.Length)
		_, err = io.ReadFull(r, framed)
		if err = errors.Join(err, r.Close()); err != nil {
			return nil, err
		}
		content = framed[4 : v.Length-4]
		if int(binary.BigEndian.Uint32(framed)) != len(content) || binary.BigEndian.Uint32(framed[v.Length-4:]) != crc32.ChecksumIEEE(content) {
			return nil, damaged(errors.New("its length or its checksum is wrong"))
		}
	}
	deleted, err := parseVector(content)
	if err == nil && deleted.GetCardinality() != uint64(v.Rows) {
		err = fmt.Errorf("it has %d rows, but the table's metadata says %d", deleted.GetCardinality(), v.Rows)
	}
	if err != nil {
		return nil, damaged(err)
	}
	return deleted, nil
}

func parseVector(content []byte) (*roaring64.Bitmap, error) {
	bitmap, ok := bytes.CutPrefix(content, []byte(vectorMagic))
	if !ok {
		return nil, errors.New("it does not start with the magic number of the portable format")
	}
	deleted := roaring64.New()
	if _, err := deleted.ReadFrom(bytes.NewReader(bitmap)); err != nil {
		return nil, err
	}
	return deleted, deleted.Validate()
}
