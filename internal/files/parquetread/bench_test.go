package parquetread

import (
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"

	"skein/catalog"
	"skein/columnar"
)

func BenchmarkRead(b *testing.B) {
	const rows = 200_000
	data := encode(b, record(rows, func(i int) []string {
		return []string{fmt.Sprint(i * 7), fmt.Sprintf(`"%d.25"`, i%5000), fmt.Sprintf(`"mode %d"`, i%7), fmt.Sprintf(`"a comment on row %d"`, i)}
	}, catalog.BigInt, catalog.Decimal(15, 2), catalog.Text, catalog.Text), parquet.WithCompression(compress.Codecs.Snappy))
	f := open(b, data)
	for b.Loop() {
		if err := eachBatch(b, f, 1, func(*columnar.Batch) {}); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*rows), "ns/row")
}
