package plancodec

import (
	"cmp"
	"fmt"

	"skein/catalog"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/internal/base/keyrange"
	"skein/planner"
)

// TableResolver finds a table by id while a fragment is decoded: scans carry
// ids only. Its errors are passed through.
type TableResolver func(catalog.TableID) (*catalog.Table, error)

// EncodeFragment encodes a fragment. Generation is that of the tablet it is
// assigned to, 0 if it has none; the worker refuses another one.
func EncodeFragment(f *planner.Fragment, generation uint64) (*pb.Fragment, error) {
	out := &pb.Fragment{
		Id:               uint32(f.ID),
		TabletId:         uint64(f.Assignment.Tablet),
		TabletGeneration: generation,
		Operators:        make([]*pb.Operator, len(f.Operators)),
		EstimatedRows:    f.EstimatedRows,
		EstimatedBytes:   f.EstimatedBytes,
		MaxSpillBytes:    f.MaxSpill,
		SpillShares:      f.SpillShares,
	}
	for i, op := range f.Operators {
		var err error
		out.Operators[i], err = encodeOperator(op)
		if err != nil {
			return nil, fmt.Errorf("fragment %d, operator %d: %w", f.ID, i, err)
		}
	}
	return out, nil
}

// DecodeFragment reverses EncodeFragment.
func DecodeFragment(p *pb.Fragment, tables TableResolver) (*planner.Fragment, error) {
	out := &planner.Fragment{
		ID:             planner.FragmentID(p.GetId()),
		Assignment:     planner.Assignment{Tablet: catalog.TabletID(p.GetTabletId())},
		EstimatedRows:  p.GetEstimatedRows(),
		EstimatedBytes: p.GetEstimatedBytes(),
		MaxSpill:       p.GetMaxSpillBytes(),
		SpillShares:    p.GetSpillShares(),
	}
	for i, op := range p.GetOperators() {
		decoded, err := decodeOperator(op, tables)
		if err != nil {
			return nil, fmt.Errorf("fragment %d, operator %d: %w", p.GetId(), i, err)
		}
		out.Operators = append(out.Operators, decoded)
	}
	return out, nil
}

// EncodeExchange encodes one end of an exchange. ProducerAddress, for the
// consuming end, is the worker to pull it from; empty for the producing end.
func EncodeExchange(x *planner.Exchange, producerAddress string) (*pb.Exchange, error) {
	keys, err := encodeOrdinals(x.Keys)
	if err != nil {
		return nil, err
	}
	partition, err := encodeOrdinal(x.Partition)
	if err != nil {
		return nil, err
	}
	partitions, err := encodeOrdinal(x.Partitions)
	if err != nil {
		return nil, err
	}
	schema, err := EncodeSchema(x.Schema)
	if err != nil {
		return nil, fmt.Errorf("exchange %d: %w", x.ID, err)
	}
	spread, err := encodeLiterals(x.Spread)
	if err != nil {
		return nil, fmt.Errorf("exchange %d: %w", x.ID, err)
	}
	copied, err := encodeLiterals(x.Copied)
	if err != nil {
		return nil, fmt.Errorf("exchange %d: %w", x.ID, err)
	}
	ranges := cmp.Or(x.Ranges, &keyrange.Map{})
	return &pb.Exchange{
		Id:              uint32(x.ID),
		Producer:        uint32(x.Producer),
		Consumer:        uint32(x.Consumer),
		Kind:            string(x.Kind),
		Keys:            keys,
		Partition:       partition,
		Partitions:      partitions,
		Schema:          schema,
		Fingerprint:     x.Fingerprint,
		ProducerAddress: producerAddress,
		PublicTypes:     x.Public,
		Grain:           uint32(x.Grain),
		AwaitsKeys:      x.AwaitsKeys,
		SpreadsNulls:    x.SpreadsNulls,
		Spread:          spread,
		Copied:          copied,
		Buckets:         x.Buckets,
		BucketLow:       x.BucketLow,
		BucketHigh:      x.BucketHigh,
		ToWriter:        x.ToWriter,
		RunRows:         x.RunRows,
		KeyLow:          x.KeyLow,
		MoreBuckets:     encodeBuckets(x.MoreBuckets),
		MoreKeyLows:     x.MoreKeyLows,
		RangeBounds:     ranges.Bounds,
		RangeOwners:     ranges.Owners,
	}, nil
}

// DecodeExchange reverses EncodeExchange, but for the producer's address.
func DecodeExchange(p *pb.Exchange) (*planner.Exchange, error) {
	schema, err := DecodeSchema(p.GetSchema())
	if err != nil {
		return nil, fmt.Errorf("exchange %d: %w", p.GetId(), err)
	}
	kind := planner.ExchangeKind(p.GetKind())
	switch kind {
	case planner.HashRepartitionExchange, planner.BroadcastExchange, planner.MergeExchange, planner.SharedExchange:
	default:
		return nil, wire.Malformed("exchange %d has unknown kind %q", p.GetId(), p.GetKind())
	}
	spread, err := decodeLiterals(p.GetSpread())
	if err != nil {
		return nil, fmt.Errorf("exchange %d: %w", p.GetId(), err)
	}
	copied, err := decodeLiterals(p.GetCopied())
	if err != nil {
		return nil, fmt.Errorf("exchange %d: %w", p.GetId(), err)
	}
	buckets, err := decodeBuckets(p.GetMoreBuckets())
	if err != nil {
		return nil, fmt.Errorf("exchange %d: %w", p.GetId(), err)
	}
	return &planner.Exchange{
		ID:           planner.ExchangeID(p.GetId()),
		Producer:     planner.FragmentID(p.GetProducer()),
		Consumer:     planner.FragmentID(p.GetConsumer()),
		Kind:         kind,
		Keys:         decodeOrdinals(p.GetKeys()),
		Partition:    int(p.GetPartition()),
		Partitions:   int(p.GetPartitions()),
		Schema:       schema,
		Fingerprint:  p.GetFingerprint(),
		Public:       p.GetPublicTypes(),
		Grain:        uint(p.GetGrain()),
		AwaitsKeys:   p.GetAwaitsKeys(),
		SpreadsNulls: p.GetSpreadsNulls(),
		Spread:       spread,
		Copied:       copied,
		Buckets:      p.GetBuckets(),
		BucketLow:    p.GetBucketLow(),
		BucketHigh:   p.GetBucketHigh(),
		ToWriter:     p.GetToWriter(),
		RunRows:      p.GetRunRows(),
		KeyLow:       p.GetKeyLow(),
		MoreBuckets:  buckets,
		MoreKeyLows:  p.GetMoreKeyLows(),
		Ranges:       decodeKeyMap(p),
	}, nil
}
