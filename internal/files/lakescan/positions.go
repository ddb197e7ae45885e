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

// positionFile is a position delete file.
type positionFile struct {
	paths []string // of the Scanner's data files to which it may apply

	mu      sync.Mutex
	deleted map[string]*roaring64.Bitmap // by path; nil until the file has been read
}

// deletedPositions returns the rows of a data file that are deleted by their positions.
func (s *Scanner) deletedPositions(ctx context.Context, url string, rows int64, l *layout, account *mem.Account) (deleted *roaring64.Bitmap, err error) {
	if deleted = roaring64.New(); l.Vector != nil {
		if deleted, err = s.readVector(ctx, url, l.Vector, account); err != nil {
			return nil, err
		}
	}
	for _, at := range l.Positions {
		all, err := s.readPositions(ctx, at)
		if err == nil {
			err = account.Reserve(int64(all[l.Path].GetSizeInBytes()))
		}
		if err != nil {
			return nil, err
		}
		deleted.Or(all[l.Path])
	}
	if !deleted.IsEmpty() && deleted.Maximum() >= uint64(rows) {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "the table deletes position %d of %s, which has %d rows", int64(deleted.Maximum()), url, rows)
	}
	return deleted, nil
}

func (s *Scanner) readPositions(ctx context.Context, at int) (map[string]*roaring64.Bitmap, error) {
	p := &s.positions[at]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.deleted != nil {
		return p.deleted, nil
	}
	file, err := openParquet(ctx, s.store, s.Positions[at], positionFields, true, nil)
	if err != nil {
		return nil, err
	}
	deleted := map[string]*roaring64.Bitmap{}
	for _, path := range p.paths {
		deleted[path] = roaring64.New()
	}
	err = file.each(ctx, []int{0, 1}, func(b *columnar.Batch) error {
		paths, positions := b.Cols[0], b.Cols[1]
		if paths.NullCount()+positions.NullCount() > 0 {
			return sqlstate.New(sqlstate.DataCorrupted, "the position delete file %s has a row without file_path or pos", file.url)
		}
		for row, grown := 0, 0; row < b.Len; {
			path, from := paths.BytesAt(row), row
			for row < b.Len && bytes.Equal(paths.BytesAt(row), path) {
				row++
			}
			if bitmap := deleted[string(path)]; bitmap != nil {
				grown = -int(bitmap.GetSizeInBytes())
				for _, position := range columnar.Values[int64](positions)[from:row] {
					bitmap.Add(uint64(position))
				}
				if err := s.reserve(max(grown+int(bitmap.GetSizeInBytes()), 0)); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err == nil {
		p.deleted = deleted
	}
	return deleted, err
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
		if err := account.Reserve(2 * v.Length); err != nil {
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
