package storage

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/sqlstate"
)

// midpointKeys is the approximate number of keys that Midpoint samples.
const midpointKeys = 1 << 16

// Midpoint finds a split point that divides a tablet's rows about evenly: the first bucket or key of the upper half. It
// returns error 0A000 if the tablet cannot be split.
func (t *Tablet) Midpoint(ctx context.Context, table *catalog.Table, tablet *catalog.Tablet) (*catalog.Splitter, error) {
	at := &catalog.Splitter{Columns: table.PartitionIDs(), Buckets: table.Partitioning.Buckets}
	switch {
	case len(at.Columns) == 0:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "table %s has neither partition columns nor a primary key by which tablet %d could be divided",
			table.QualifiedName(), t.id)
	case at.Buckets > 0 && tablet.BucketHigh-tablet.BucketLow < 2:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "tablet %d of table %s owns one hash bucket, which cannot be divided", t.id, table.QualifiedName()).
			WithDetail("Rows with the same (%s) always share a bucket.", catalog.PartitionNames(table)).
			WithHint("If the tablet has many such values, raise the option buckets. If one is large: %s", catalog.LargeValueRemedy(table))
	}
	v := t.views.pin()
	defer t.unpin(v)
	m := midpoint{tablet: t, view: v, table: table, at: at}
	if at.Buckets > 0 {
		return m.bucket(ctx, tablet)
	}
	return m.key(ctx, tablet)
}

type midpoint struct {
	tablet *Tablet
	view   *view
	table  *catalog.Table
	at     *catalog.Splitter
}

// each passes the partition keys of every stride-th row that lives to visit.
func (m *midpoint) each(ctx context.Context, stride int, visit func(key []byte)) error {
	r := m.tablet.store.reader(m.table, m.view)
	at := 0
	for _, seg := range m.view.manifest {
		if seg.LiveRows() == 0 {
			continue
		}
		if err := ctx.Err(); err != nil {
			return context.Cause(ctx)
		}
		cols := make([]*columnar.Vector, len(m.at.Columns))
		for i, id := range m.at.Columns {
			v, err := r.DecodeColumn(seg.ID, seg.Meta, m.table.ColumnByID(id))
			if err != nil {
				return err
			}
			cols[i], err = v.Flatten()
			if err != nil {
				return err
			}
		}
		keys := catalog.EncodeKeys(cols, seg.Meta.Rows)
		for row := range seg.Meta.Rows {
			if _, dead := seg.Deletes.DeletedAt(row); dead {
				continue
			}
			if at%stride == 0 {
				visit(keys.Key(row))
			}
			at++
		}
	}
	return nil
}

func (m *midpoint) bucket(ctx context.Context, tablet *catalog.Tablet) (*catalog.Splitter, error) {
	counts, total := make([]uint64, tablet.BucketHigh-tablet.BucketLow), uint64(0)
	err := m.each(ctx, 1, func(key []byte) {
		if b := catalog.HashBucket(key, m.at.Buckets); b >= tablet.BucketLow && b < tablet.BucketHigh {
			counts[b-tablet.BucketLow]++
			total++
		}
	})
	if err != nil {
		return nil, fmt.Errorf("looking for the middle of tablet %d: %w", m.tablet.id, err)
	}
	m.at.Bucket = tablet.BucketLow + uint32(len(counts)/2)
	below, best := uint64(0), total+1
	for i := 1; total > 0 && i < len(counts); i++ {
		below += counts[i-1]
		if larger := max(below, total-below); larger < best {
			best, m.at.Bucket = larger, tablet.BucketLow+uint32(i)
		}
	}
	// If one bucket has all rows, no cut divides them. One next to that bucket isolates it in two splits at most, whereas any
	// other would be followed by further copies of the whole tablet.
	if full := slices.Index(counts, total); total > 0 && full >= 0 {
		m.at.Bucket = tablet.BucketLow + uint32(max(full, 1))
	}
	return m.at, nil
}

func (m *midpoint) key(ctx context.Context, tablet *catalog.Tablet) (*catalog.Splitter, error) {
	var keys [][]byte
	stride := int(m.view.rows/midpointKeys) + 1
	if err := m.each(ctx, stride, func(key []byte) { keys = append(keys, bytes.Clone(key)) }); err != nil {
		return nil, fmt.Errorf("looking for the middle of tablet %d: %w", m.tablet.id, err)
	}
	slices.SortFunc(keys, bytes.Compare)
	// Use the median, or the next key that has a smaller key before it.
	for i := len(keys) / 2; i < len(keys); i++ {
		if bytes.Compare(keys[i], keys[0]) > 0 {
			m.at.Key = keys[i]
			break
		}
	}
	if m.at.Key == nil || bytes.Compare(m.at.Key, tablet.KeyLow) <= 0 {
		err := sqlstate.New(sqlstate.FeatureNotSupported, "tablet %d of table %s has no two different partition keys to be divided between",
			m.tablet.id, m.table.QualifiedName())
		if len(keys) > 1 {
			err = err.WithHint("%s", catalog.LargeValueRemedy(m.table))
		}
		return nil, err
	}
	return m.at, nil
}
