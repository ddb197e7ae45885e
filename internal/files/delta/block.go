package delta

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"hash/maphash"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/klauspost/compress/s2"

	"skein/internal/files/lake"
)

// maxBlockBytes ends a block of long actions early.
const maxBlockBytes = 4 << 20

// fileID is a hash of a logical file: a data file with one deletion vector.
type fileID [2]uint64

var idSeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func idOf(url string, vector *vectorDescriptor) fileID {
	name := url + "\x00" + vector.id()
	return fileID{maphash.String(idSeeds[0], name), maphash.String(idSeeds[1], name)}
}

// block is a run of actions of one log file. It is compact, immutable and independent of the
// table's schema. A scan unpacks it only if it needs one of its partitions.
type block struct {
	protocol *protocol
	metadata *metadata
	sidecars []string

	removed, added []fileID
	partitions     []string // distinct, each the packed names and values
	partitionOf    []uint16 // by added file
	packed         []byte   // the other fields of the added files, compressed
	rows           int64    // of the added files, estimated
}

// bytes estimates the memory of a block.
func (b *block) bytes() int {
	n := 256 + 16*(cap(b.removed)+cap(b.added)) + 2*cap(b.partitionOf) + cap(b.packed)
	for _, text := range slices.Concat(b.partitions, b.sidecars) {
		n += 24 + len(text)
	}
	if b.metadata != nil {
		n += len(b.metadata.SchemaString)
	}
	return n
}

// pack appends texts with their lengths.
func pack(to []byte, texts ...string) []byte {
	for _, text := range texts {
		to = append(binary.AppendUvarint(to, uint64(len(text))), text...)
	}
	return to
}

// unpack reverses pack.
func unpack(data []byte) (texts [][]byte) {
	for len(data) > 0 {
		n, width := binary.Uvarint(data)
		texts, data = append(texts, data[width:width+int(n)]), data[width+int(n):]
	}
	return texts
}

func partitionValues(packed string) map[string]string {
	values := map[string]string{}
	for pair := range slices.Chunk(unpack([]byte(packed)), 2) {
		values[string(pair[0])] = string(pair[1])
	}
	return values
}

// adds returns the added files at some positions. Their paths are those of the store.
func (b *block) adds(positions []int) ([]fileAction, error) {
	data, err := s2.Decode(nil, b.packed)
	if err != nil {
		return nil, err
	}
	texts, out := unpack(data), make([]fileAction, len(positions))
	for i, at := range positions {
		fields := texts[at*(len(texts)/len(b.added)):]
		out[i] = fileAction{Path: string(fields[0]), Stats: string(fields[1]), PartitionValues: partitionValues(b.partitions[b.partitionOf[at]])}
		if out[i].Size, err = strconv.ParseInt(string(fields[2]), 10, 64); err == nil && len(fields[3]) > 0 {
			err = json.Unmarshal(fields[3], &out[i].DeletionVector)
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// blockBuilder cuts actions into blocks.
type blockBuilder struct {
	*segment
	emit func(*block) error

	next           block
	plain, scratch []byte
	known          map[string]uint16 // positions in next.partitions
}

func (w *blockBuilder) add(a action) error {
	b := &w.next
	b.protocol, b.metadata = cmp.Or(b.protocol, a.Protocol), cmp.Or(b.metadata, a.MetaData)
	if a.Sidecar != nil {
		b.sidecars = append(b.sidecars, a.Sidecar.Path)
	}
	if file := cmp.Or(a.Add, a.Remove); file != nil {
		url, err := w.locate(w.table, file.Path)
		if err != nil {
			return err
		}
		if a.Add == nil {
			b.removed = append(b.removed, idOf(url, file.DeletionVector))
		} else if err := w.addFile(url, file); err != nil {
			return err
		}
	}
	if len(b.added)+len(b.removed)+len(b.sidecars) >= lake.BatchFiles || len(w.plain) >= maxBlockBytes {
		return w.flush()
	}
	return nil
}

func (w *blockBuilder) addFile(url string, add *fileAction) (err error) {
	b := &w.next
	w.scratch = w.scratch[:0]
	for _, name := range slices.Sorted(maps.Keys(add.PartitionValues)) {
		w.scratch = pack(w.scratch, name, add.PartitionValues[name])
	}
	at, ok := w.known[string(w.scratch)]
	if !ok {
		at = uint16(len(b.partitions))
		b.partitions = append(b.partitions, string(w.scratch))
		w.known[b.partitions[at]] = at
	}
	var vector []byte
	if add.DeletionVector != nil {
		vector, err = json.Marshal(add.DeletionVector)
	}
	b.added, b.partitionOf = append(b.added, idOf(url, add.DeletionVector)), append(b.partitionOf, at)
	b.rows += estimatedRows(add)
	w.plain = pack(w.plain, url, add.Stats, strconv.FormatInt(add.Size, 10), string(vector))
	return err
}

func (w *blockBuilder) flush() error {
	b := w.next
	w.scratch = s2.Encode(w.scratch[:cap(w.scratch)], w.plain)
	b.packed = slices.Clone(w.scratch)
	w.next, w.plain = block{}, w.plain[:0]
	clear(w.known)
	return w.emit(&b)
}

// estimatedRows finds the rows of a file without parsing all its statistics.
func estimatedRows(add *fileAction) int64 {
	_, rest, _ := strings.Cut(add.Stats, `"numRecords":`)
	rows, err := strconv.ParseInt(strings.TrimSpace(rest[:max(strings.IndexAny(rest, ",}"), 0)]), 10, 64)
	if err != nil {
		rows = -1
	}
	return (&lake.DataFile{File: lake.File{Size: add.Size}, Rows: rows}).EstimatedRows()
}
