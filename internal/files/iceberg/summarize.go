package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"

	"golang.org/x/sync/errgroup"
)

// summarize returns the partition summaries of a manifest. Readers treat a summary without bounds as all NULL, so the
// result is nil if a field has no bounds on which all readers agree.
func (a *Append) summarize(ctx context.Context, f avroFile, p *spec) (*[]fieldSummary, error) {
	names, isDecimal, err := partitionNames(f, p)
	if err != nil {
		return nil, err
	}
	summaries, bounded := make([]fieldSummary, len(names)), true
	isUUID := make([]bool, len(names))
	for i, field := range p.Fields {
		summaries[i].HasNaN, isUUID[i] = new(false), a.holdsUUIDs(field)
	}
	err = each(ctx, f, func(e *manifestEntry) error {
		for i, name := range names {
			s, value := &summaries[i], e.File.Partition[name]
			switch bound, compare := toBound(value, isDecimal[i]); {
			case value == nil:
				s.HasNull = true
			case compare == nil, isUUID[i] && (len(bound) != 16 || s.Lower != nil && uuidSigns(bound) != uuidSigns(*s.Lower)):
				bounded = false
			case s.Lower == nil:
				s.Lower, s.Upper = &bound, &bound
			case compare(bound, *s.Lower) < 0:
				s.Lower = &bound
			case compare(bound, *s.Upper) > 0:
				s.Upper = &bound
			}
		}
		return nil
	})
	if err != nil || !bounded {
		return nil, err
	}
	return &summaries, nil
}

// toBound returns the binary form of a partition value, and the order of such forms. Both are nil
// for the types by which an Append does not partition.
func toBound(value any, isDecimal bool) ([]byte, func(a, b []byte) int) {
	le := binary.LittleEndian
	switch v := value.(type) {
	case bool:
		if v {
			return []byte{1}, bytes.Compare
		}
		return []byte{0}, bytes.Compare
	case int32:
		return le.AppendUint32(nil, uint32(v)), func(a, b []byte) int { return cmp.Compare(int32(le.Uint32(a)), int32(le.Uint32(b))) }
	case int64:
		return le.AppendUint64(nil, uint64(v)), func(a, b []byte) int { return cmp.Compare(int64(le.Uint64(a)), int64(le.Uint64(b))) }
	case string:
		return []byte(v), bytes.Compare
	case []byte:
		if v = append([]byte{}, v...); isDecimal {
			return shortest(v), func(a, b []byte) int { return signed(a).Cmp(signed(b)) }
		}
		return v, bytes.Compare
	}
	return nil, nil
}

func (a *Append) holdsUUIDs(p partitionField) bool {
	at := a.sourceOf(p)
	return at >= 0 && p.Transform == identity && a.schema.Fields[at].Type.name == "uuid"
}

// uuidSigns returns the first bits of a UUID's halves. Java compares the halves as signed
// numbers, so all readers order only the UUIDs with equal signs alike.
func uuidSigns(id []byte) byte { return id[0]>>7<<1 | id[8]>>7 }

// fillSummaries adds partition summaries to the entries of a manifest list that have none.
func (a *Append) fillSummaries(ctx context.Context, m *metadata, list []manifestFile) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelReads)
	for i := range list {
		entry := &list[i]
		if entry.Partitions != nil {
			continue
		}
		group.Go(func() error {
			p, err := m.spec(entry.SpecID)
			if err != nil || len(p.Fields) == 0 {
				entry.Partitions = &[]fieldSummary{}
				return err
			}
			f, err := readAvro(ctx, a.store, storePath(entry.Path))
			if err == nil {
				entry.Partitions, err = a.summarize(ctx, f, p)
			}
			return err
		})
	}
	return group.Wait()
}
