package sink

import (
	"context"
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/cmd/skein/internal/records"
)

const (
	maxReasonBytes = 2000
	// rejectsPerMessage keeps the reasons of many small records within the limit of a message.
	rejectsPerMessage = 8192
)

const rejectsDefinition = ` (topic text NOT NULL, partition int NOT NULL, record_offset bigint NOT NULL, record_time timestamptz,
	key bytea, value bytea, sqlstate text NOT NULL, reason text NOT NULL, rejected_at timestamptz NOT NULL DEFAULT now())`

var rejectsSchema = arrow.NewSchema([]arrow.Field{
	{Name: "topic", Type: arrow.BinaryTypes.String},
	{Name: "partition", Type: arrow.PrimitiveTypes.Int32},
	{Name: "record_offset", Type: arrow.PrimitiveTypes.Int64},
	{Name: "record_time", Type: arrow.FixedWidthTypes.Timestamp_us, Nullable: true},
	{Name: "key", Type: arrow.BinaryTypes.Binary, Nullable: true},
	{Name: "value", Type: arrow.BinaryTypes.Binary, Nullable: true},
	{Name: "sqlstate", Type: arrow.BinaryTypes.String},
	{Name: "reason", Type: arrow.BinaryTypes.String},
}, nil)

// storeRejects writes rejects, which index all, in the open transaction.
func (s *Session) storeRejects(ctx context.Context, all []records.Record, rejects []records.Reject) error {
	b := array.NewRecordBuilder(memory.NewGoAllocator(), rejectsSchema)
	defer b.Release()
	for i, reject := range rejects {
		appendReject(b, s.topic, all[reject.Record], reject)
		if b.Field(0).Len() < rejectsPerMessage && i < len(rejects)-1 {
			continue
		}
		if err := s.ingest(ctx, s.rejects, rejectsSchema, b.NewRecordBatch()); err != nil {
			return fmt.Errorf("storing rejects in %s: %w", quoted(s.rejects), err)
		}
	}
	return nil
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
	b.Field(4).(*array.BinaryBuilder).AppendValues([][]byte{r.Key}, []bool{r.Key != nil})
	b.Field(5).(*array.BinaryBuilder).AppendValues([][]byte{r.Value}, []bool{r.Value != nil})
	b.Field(6).(*array.StringBuilder).Append(string(reject.Err.Code))
	reason := reject.Reason()
	reason = strings.ReplaceAll(reason[:min(len(reason), maxReasonBytes)], "\x00", "\uFFFD")
	b.Field(7).(*array.StringBuilder).Append(strings.ToValidUTF8(reason, "\uFFFD"))
}
