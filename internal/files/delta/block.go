package delta

import (
	"bytes"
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

// idOf identifies the file of an action, however its path is encoded.
func (s *segment) idOf(path []byte, vector *vectorDescriptor) (fileID, error) {
	if !isPlain(path) {
		url, err := s.locate(s.table, string(path))
		if err != nil {
			return fileID{}, err
		}
		path = []byte(strings.TrimPrefix(url, s.table))
	}
	if vector != nil {
		path = slices.Concat(path, []byte("\x00"+vector.id()))
	}
	return hashOf(path), nil
}

func hashOf(text []byte) [2]uint64 {
	return [2]uint64{maphash.Bytes(idSeeds[0], text), maphash.Bytes(idSeeds[1], text)}
}

// isPlain reports whether locate would only put the folder before a path.
func isPlain(path []byte) bool {
	if bytes.IndexByte(path, '%') >= 0 || bytes.IndexByte(path, ':') >= 0 {
		return false
	}
	for len(path) > 0 && path[0] != '/' && path[0] != '.' {
		end := bytes.IndexByte(path, '/')
		if end < 0 {
			return true
		}
		path = path[end+1:]
	}
	return false
}

// block is a run of actions of one log file. It is compact, immutable and independent of the
// table's schema. A scan unpacks it only if it needs one of its partitions.
type block struct {
	protocol *protocol
	metadata *metadata
	sidecars []string

	removed, added []fileID
	partitions     []string    // distinct, each the packed names and values
	partitionOf    []uint16    // by added file
	packed         []byte      // the other fields of the added files, compressed
	totals         lake.Totals // of the added files, estimated
	omitted        int         // added files that a partitionFilter excluded
}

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
func pack[T string | []byte](to []byte, texts ...T) []byte {
	for _, text := range texts {
		to = append(binary.AppendUvarint(to, uint64(len(text))), text...)
	}
	return to
}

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

// adds returns the added files at some positions, without their partition values.
func (b *block) adds(positions []int) ([]fileAction, error) {
	out := make([]fileAction, len(positions))
	data, err := s2.Decode(nil, b.packed)
	if err != nil {
		return nil, err
	}
	texts := unpack(data)
	for i, at := range positions {
		fields := texts[at*(len(texts)/len(b.added)):]
		out[i] = fileAction{Path: string(fields[0]), Stats: string(fields[1])}
		out[i].Size, _ = binary.Varint(fields[2])
		if len(fields[3]) > 0 {
			if err := json.Unmarshal(fields[3], &out[i].DeletionVector); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// entry is an add action that does not own its bytes.
type entry struct {
	path, stats []byte
	partition   []byte // the packed names and values
	size        int64
	vector      *vectorDescriptor
}

// blockBuilder cuts actions into blocks.
type blockBuilder struct {
	*segment
	emit            func(*block) error
	partitionFilter *partitionFilter // may be nil

	next           block
	plain, scratch []byte
	known          map[string]*knownPartition
}

// knownPartition lets blocks share the text of a partition.
type knownPartition struct {
	text string
	at   int // in the partitions of the last block that has it
}

func (w *blockBuilder) add(a action) error {
	b := &w.next
	b.protocol, b.metadata = cmp.Or(b.protocol, a.Protocol), cmp.Or(b.metadata, a.MetaData)
	if a.Sidecar != nil {
		b.sidecars = append(b.sidecars, a.Sidecar.Path)
	}
	if f := a.Add; f != nil {
		w.scratch = packPartition(w.scratch[:0], f.PartitionValues)
		return w.addFile(&entry{[]byte(f.Path), []byte(f.Stats), w.scratch, f.Size, f.DeletionVector})
	}
	if f := a.Remove; f != nil {
		id, err := w.idOf([]byte(f.Path), f.DeletionVector)
		if err != nil {
			return err
		}
		b.removed = append(b.removed, id)
	}
	return w.flushIfFull()
}

func packPartition(to []byte, values map[string]string) []byte {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		to = pack(to, name, values[name])
	}
	return to
}

// addColumn adds the files in a batch of a checkpoint.
func (w *blockBuilder) addColumn(c *addColumn) error {
	needed := w.partitionFilter.apply(c)
	for row := range c.Len {
		switch {
		case c.IsNull(row):
		case needed != nil && !needed[row]:
			w.next.omitted++
		default:
			e, err := c.at(row)
			if err == nil {
				err = w.addFile(&e)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *blockBuilder) addFile(e *entry) error {
	b := &w.next
	id, err := w.idOf(e.path, e.vector)
	if err != nil {
		return err
	}
	p := w.known[string(e.partition)]
	if p == nil {
		p = &knownPartition{text: string(e.partition)}
		w.known[p.text] = p
	}
	if p.at >= len(b.partitions) || b.partitions[p.at] != p.text {
		p.at, b.partitions = len(b.partitions), append(b.partitions, p.text)
	}
	b.added, b.partitionOf = append(b.added, id), append(b.partitionOf, uint16(p.at))
	var vector []byte
	if e.vector != nil {
		if vector, err = json.Marshal(e.vector); err != nil {
			return err
		}
	}
	b.totals.Files++
	b.totals.Rows += e.estimatedRows()
	var size [binary.MaxVarintLen64]byte
	w.plain = pack(w.plain, e.path, e.stats, binary.AppendVarint(size[:0], e.size), vector)
	return w.flushIfFull()
}

func (w *blockBuilder) flushIfFull() error {
	if b := &w.next; len(b.added)+len(b.removed)+len(b.sidecars) < lake.BatchFiles && len(w.plain) < maxBlockBytes {
		return nil
	}
	return w.flush()
}

func (w *blockBuilder) flush() error {
	b := w.next
	//lint:ignore SA1019 Its successor refuses a block above 8 MiB, which one file's statistics can fill.
	w.scratch = s2.Encode(w.scratch[:cap(w.scratch)], w.plain)
	b.packed = slices.Clone(w.scratch)
	w.next, w.plain = block{}, w.plain[:0]
	if len(w.known) > maxVerdicts {
		clear(w.known)
	}
	return w.emit(&b)
}

// estimatedRows finds the rows of a file without parsing all its statistics.
func (e *entry) estimatedRows() int64 {
	_, rest, _ := bytes.Cut(e.stats, []byte(`"numRecords":`))
	rows, err := strconv.ParseInt(string(bytes.TrimSpace(rest[:max(bytes.IndexAny(rest, ",}"), 0)])), 10, 64)
	if err != nil {
		rows = -1
	}
	return (&lake.DataFile{File: lake.File{Size: e.size}, Rows: rows}).EstimatedRows()
}
