package sink

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/cmd/skein/internal/consume/topic"
	"skein/cmd/skein/internal/records"
	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// replayed is the error that a reject gets when a replay stores its record. It stays listed, but is not applied again.
var replayed = sqlstate.New("00000", "a replay has stored the record")

// RejectID is the key of one of a topic's rejects.
type RejectID struct {
	Partition        int32
	Offset, Checksum int64
}

// BeforeRejects precedes all rejects.
var BeforeRejects = RejectID{Partition: math.MinInt32}

// IDOf returns the key that a record has if it is rejected.
func IDOf(r records.Record) RejectID { return RejectID{r.Partition, r.Offset, checksum(r)} }

const rejectKey = "(partition, record_offset, checksum)"

func (id RejectID) literal() string {
	return fmt.Sprintf("(%d, %d, '%d'::bigint)", id.Partition, id.Offset, id.Checksum)
}

// Listed is a row of the rejects. Of its headers, the record has only the schema ids.
type Listed struct {
	ID     RejectID
	Record records.Record
}

// Failure gives a reject another error.
type Failure struct {
	ID  RejectID
	Err *sqlstate.Error
}

// queryIntegers passes the rows of a query whose columns are all bigint, and not NULL. A row is valid during the call.
func (s *Session) queryIntegers(ctx context.Context, query string, visit func(row []int64)) error {
	return s.client.QueryWith(ctx, query, nil, func(batch arrow.RecordBatch) {
		row := make([]int64, batch.NumCols())
		for i := range int(batch.NumRows()) {
			for j := range row {
				row[j] = batch.Column(j).(*array.Int64).Value(i)
			}
			visit(row)
		}
	})
}

// RejectsAfter returns the next rejects in the order of their keys, and at least one if there is any. more says that a limit has ended them.
func (s *Session) RejectsAfter(ctx context.Context, after RejectID, l topic.Limits) (page []Listed, more bool, _ error) {
	from := fmt.Sprintf("FROM %s WHERE %s AND %s > %s", quoted(s.rejects), s.ofTopic(), rejectKey, after.literal())
	const order = "ORDER BY partition, record_offset, checksum"
	count, size, last := 0, 0, after
	err := s.queryIntegers(ctx, fmt.Sprintf("SELECT partition::bigint AS p, record_offset, checksum, coalesce(length(key), 0)::bigint + coalesce(length(value), 0) %s %s LIMIT %d",
		from, order, max(l.Records, 1)+1), func(row []int64) {
		if more = count > 0 && (count >= l.Records || size >= l.Bytes); !more {
			count, size, last = count+1, size+int(row[3]), RejectID{int32(row[0]), row[1], row[2]}
		}
	})
	if err == nil && count > 0 {
		query := fmt.Sprintf("SELECT partition, record_offset, checksum, coalesce((extract(epoch FROM record_time) * 1000)::bigint, -1), key, value %s AND %s <= %s %s",
			from, rejectKey, last.literal(), order)
		err = s.client.QueryWith(ctx, query, nil, func(batch arrow.RecordBatch) { page = appendListed(page, batch) })
	}
	if err != nil {
		return nil, false, fmt.Errorf("reading %s: %w", quoted(s.rejects), err)
	}
	return page, more, nil
}

func appendListed(page []Listed, batch arrow.RecordBatch) []Listed {
	for i := range int(batch.NumRows()) {
		integer := func(column int) int64 { return batch.Column(column).(*array.Int64).Value(i) }
		binary := func(column int) []byte {
			if batch.Column(column).IsNull(i) {
				return nil
			}
			return append([]byte{}, batch.Column(column).(*array.Binary).Value(i)...)
		}
		id := RejectID{batch.Column(0).(*array.Int32).Value(i), integer(1), integer(2)}
		stored := records.Record{Partition: id.Partition, Offset: id.Offset, Time: time.UnixMilli(integer(3)), Key: binary(4), Value: binary(5)}
		page = append(page, Listed{id, stored.Unframed(func(r records.Record) bool { return IDOf(r) == id })})
	}
	return page
}

// RejectsBetween returns the rejects of a partition from offset first to last. The value is false for one that a replay has stored.
func (s *Session) RejectsBetween(ctx context.Context, partition int32, first, last int64) (map[RejectID]bool, error) {
	found := map[RejectID]bool{}
	err := s.queryIntegers(ctx, fmt.Sprintf(`SELECT record_offset, checksum, (sqlstate <> '%s')::int::bigint FROM %s
		WHERE %s AND partition = %d AND record_offset BETWEEN %d AND %d`, replayed.Code, quoted(s.rejects), s.ofTopic(), partition, first, last),
		func(row []int64) { found[RejectID{partition, row[0], row[1]}] = row[2] != 0 })
	return found, err
}

// RequireRejects fails if the target's policies hide the rejects from the user.
func (s *Session) RequireRejects(ctx context.Context) error {
	rows, err := s.query(ctx, fmt.Sprintf("SELECT 1 FROM pg_catalog.pg_class WHERE oid = to_regclass(%[1]s) AND NOT relrowsecurity AND row_security_active(%[1]s)",
		sqllex.QuoteString(quoted(s.rejects))))
	if err != nil || len(rows) == 0 {
		return err
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "the row-level security of %s hides the rows of %s from the user", quoted(s.table), quoted(s.rejects)).
		WithHint("Run the command as the owner of the rejects, or as a role with BYPASSRLS.")
}

// CountRejects counts the rejects of the topic.
func (s *Session) CountRejects(ctx context.Context) (n int64, _ error) {
	err := s.queryIntegers(ctx, "SELECT count(*) FROM "+quoted(s.rejects)+" WHERE "+s.ofTopic(), func(row []int64) { n = row[0] })
	return n, err
}

// lastRejects returns the offset of each partition's last reject, or none if the user may only insert rejects.
func (s *Session) lastRejects(ctx context.Context) (map[int32]int64, error) {
	// It asks first, because the audit log would record a refused query.
	allowed, err := s.query(ctx, fmt.Sprintf("SELECT has_table_privilege(%[1]s, 'SELECT') AND has_table_privilege(%[1]s, 'UPDATE')", sqllex.QuoteString(quoted(s.rejects))))
	if err != nil || allowed[0][0] != "true" {
		return nil, err
	}
	last := map[int32]int64{}
	err = s.queryIntegers(ctx, fmt.Sprintf("SELECT partition::bigint, max(record_offset) FROM %s WHERE %s GROUP BY 1", quoted(s.rejects), s.ofTopic()),
		func(row []int64) { last[int32(row[0])] = row[1] })
	return last, err
}

// noteReplay gives the listed records among those that a transaction has consumed their new outcome. The rejects index all.
func (w *Writer) noteReplay(ctx context.Context, all []records.Record, rejects []records.Reject, to map[int32]Progress) error {
	listed, offsets := map[RejectID]bool{}, map[int64]bool{}
	for p, next := range to {
		from := w.stored.Positions[p].Offset
		if last, has := w.lastRejects[p]; !has || last < from || next.Offset <= from {
			continue
		}
		found, err := w.session.RejectsBetween(ctx, p, from, next.Offset-1)
		if err != nil {
			return err
		}
		for id := range found {
			listed[id], offsets[id.Offset] = true, true
		}
	}
	if len(listed) == 0 {
		return nil
	}
	again := map[int]*sqlstate.Error{}
	for _, reject := range rejects {
		again[reject.Record] = reject.Err
	}
	var outcomes []Failure
	for i, r := range all {
		if offsets[r.Offset] && listed[IDOf(r)] {
			outcomes = append(outcomes, Failure{IDOf(r), cmp.Or(again[i], replayed)})
		}
	}
	return w.session.setErrors(ctx, outcomes)
}

var failureSchema = arrow.NewSchema([]arrow.Field{
	{Name: "sqlstate", Type: arrow.BinaryTypes.String},
	{Name: "reason", Type: arrow.BinaryTypes.String},
	{Name: "partition", Type: arrow.PrimitiveTypes.Int32},
	{Name: "record_offset", Type: arrow.PrimitiveTypes.Int64},
	{Name: "checksum", Type: arrow.PrimitiveTypes.Int64},
}, nil)

func (s *Session) setErrors(ctx context.Context, failures []Failure) error {
	b := array.NewRecordBuilder(memory.NewGoAllocator(), failureSchema)
	defer b.Release()
	for some := range slices.Chunk(failures, maxKeys) {
		for _, f := range some {
			b.Field(0).(*array.StringBuilder).Append(string(f.Err.Code))
			b.Field(1).(*array.StringBuilder).Append(storedReason(records.Reject{Err: f.Err}))
			b.Field(2).(*array.Int32Builder).Append(f.ID.Partition)
			b.Field(3).(*array.Int64Builder).Append(f.ID.Offset)
			b.Field(4).(*array.Int64Builder).Append(f.ID.Checksum)
		}
		_, err := s.client.ExecWith(ctx, fmt.Sprintf("UPDATE %s SET sqlstate = $1, reason = $2 WHERE %s AND partition = $3 AND record_offset = $4 AND checksum = $5",
			quoted(s.rejects), s.ofTopic()), b.NewRecordBatch())
		if err != nil {
			return err
		}
	}
	return nil
}
