package sink

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/cmd/skein/internal/records"
	"skein/sqlstate"
)

const (
	maxReasonBytes = 2000
	// rejectsPerMessage keeps the reasons of many small records within the limit of a message.
	rejectsPerMessage = 8192
)

const rejectsDefinition = ` (topic text NOT NULL, partition int NOT NULL, record_offset bigint NOT NULL, record_time timestamptz,
	key bytea, value bytea, sqlstate text NOT NULL, reason text NOT NULL, rejected_at timestamptz NOT NULL DEFAULT now(),
	checksum bigint, PRIMARY KEY (topic, partition, record_offset, checksum))`

var rejectsSchema = arrow.NewSchema([]arrow.Field{
	{Name: "topic", Type: arrow.BinaryTypes.String},
	{Name: "partition", Type: arrow.PrimitiveTypes.Int32},
	{Name: "record_offset", Type: arrow.PrimitiveTypes.Int64},
	{Name: "record_time", Type: arrow.FixedWidthTypes.Timestamp_us, Nullable: true},
	{Name: "key", Type: arrow.BinaryTypes.Binary, Nullable: true},
	{Name: "value", Type: arrow.BinaryTypes.Binary, Nullable: true},
	{Name: "sqlstate", Type: arrow.BinaryTypes.String},
	{Name: "reason", Type: arrow.BinaryTypes.String},
	{Name: "checksum", Type: arrow.PrimitiveTypes.Int64},
}, nil)

// asRefusal returns an error that the content of a row has caused, or nil for any other.
func asRefusal(err error) *sqlstate.Error {
	e, ok := errors.AsType[*sqlstate.Error](err)
	inapplicable := errors.Is(err, records.ErrNoRow) || errors.Is(err, errNotDeleted) || errors.Is(err, records.ErrUnorderedTruncate)
	if ok && (e.OfRow || inapplicable) {
		return e
	}
	return nil
}

// storeRejects writes rejects, which index all, in the open transaction. It counts those of each partition that were not listed yet.
func (s *Session) storeRejects(ctx context.Context, all []records.Record, rejects []records.Reject) (map[int32]int64, error) {
	byPartition, added := map[int32][]records.Reject{}, map[int32]int64{}
	for _, reject := range rejects {
		p := all[reject.Record].Partition
		byPartition[p] = append(byPartition[p], reject)
	}
	for p, own := range byPartition {
		for chunk := range slices.Chunk(own, rejectsPerMessage) {
			n, err := s.insertRejects(ctx, all, chunk)
			if err != nil {
				return nil, fmt.Errorf("storing rejects in %s: %w", quoted(s.rejects), err)
			}
			added[p] += n
		}
	}
	return added, nil
}

func (s *Session) insertRejects(ctx context.Context, all []records.Record, rejects []records.Reject) (int64, error) {
	b := array.NewRecordBuilder(memory.NewGoAllocator(), rejectsSchema)
	defer b.Release()
	for _, reject := range rejects {
		appendReject(b, s.topic, all[reject.Record], reject)
	}
	columns := fieldNames(rejectsSchema)
	statement := fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s) ON CONFLICT DO NOTHING", quoted(s.rejects), nameList(columns), parameterList(columns))
	return s.client.ExecWith(ctx, statement, b.NewRecordBatch())
}

// appendReject adds a row that the server accepts, whatever the record and the reason hold.
func appendReject(b *array.RecordBuilder, topic string, r records.Record, reject records.Reject) {
	b.Field(0).(*array.StringBuilder).Append(topic)
	b.Field(1).(*array.Int32Builder).Append(r.Partition)
	b.Field(2).(*array.Int64Builder).Append(r.Offset)
	if year := r.Time.UTC().Year(); year >= 1970 && year <= 9999 {
		b.Field(3).(*array.TimestampBuilder).Append(arrow.Timestamp(r.Time.UnixMicro()))
	} else {
		b.Field(3).AppendNull()
	}
	key, value := r.Framed()
	b.Field(4).(*array.BinaryBuilder).AppendValues([][]byte{key}, []bool{r.Key != nil})
	b.Field(5).(*array.BinaryBuilder).AppendValues([][]byte{value}, []bool{r.Value != nil})
	b.Field(6).(*array.StringBuilder).Append(string(reject.Err.Code))
	b.Field(7).(*array.StringBuilder).Append(storedReason(reject))
	b.Field(8).(*array.Int64Builder).Append(checksum(r))
}

func storedReason(reject records.Reject) string {
	reason := reject.Reason()
	reason = strings.ReplaceAll(reason[:min(len(reason), maxReasonBytes)], "\x00", "\uFFFD")
	return strings.ToValidUTF8(reason, "\uFFFD")
}

// checksum tells apart the records that have had one offset, in a log that was truncated or created again.
func checksum(r records.Record) int64 {
	h := fnv.New64a()
	h.Write(fmt.Appendln(nil, r.Time.UnixMilli(), len(r.Key), r.Key == nil, r.Value == nil))
	h.Write(r.Key)
	h.Write(r.Value)
	return int64(h.Sum64())
}
