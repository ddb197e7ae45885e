package ingest

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/gateway/internal/arrowconv"
)

// maxLookAhead bounds the bytes of the batches that wait for the order of their dates.
const maxLookAhead = 32 << 20

// eachBatch calls convert for the batches of a stream. A date such as 03/04/2024 cannot be stored before its order is
// known, so batches wait until a later one shows that order, the stream ends, or they exceed maxLookAhead.
func eachBatch(r Reader, dates *arrowconv.Converter, convert func(arrow.RecordBatch) error) error {
	var waiting []arrow.RecordBatch
	defer func() { release(waiting) }()
	flush := func() error {
		for _, rec := range waiting {
			if err := convert(rec); err != nil {
				return err
			}
		}
		release(waiting)
		waiting = nil
		return nil
	}
	var bytes int64
	for r.Next() {
		rec := r.RecordBatch()
		rec.Retain()
		waiting = append(waiting, rec)
		if bytes < maxLookAhead && dates.LookAhead(rec) {
			bytes += sizeOf(rec)
		} else if err := flush(); err != nil {
			return err
		}
	}
	if r.Err() != nil { // The caller reports it.
		return nil
	}
	return flush()
}

func sizeOf(rec arrow.RecordBatch) (bytes int64) {
	for _, column := range rec.Columns() {
		bytes += int64(column.Data().SizeInBytes())
	}
	return bytes
}

func release(batches []arrow.RecordBatch) {
	for _, rec := range batches {
		rec.Release()
	}
}
