package consume

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

const countColumns = "SELECT count(*) FROM information_schema.columns WHERE table_name = 't'"

func TestSpellingsDoNotDependOnBatches(t *testing.T) {
	t.Parallel()
	values := []string{
		`{"id":1,"userId":1,"a_b":1}`, `{"id":2,"user_id":2,"aB":2}`, `{"id":3,"USER ID":3,"e":"x","E":3}`,
		`{"id":4,"late":4,"a_b":4,"aB":40}`, `{"id":5,"aB":5,"last":5}`,
	}
	for _, size := range []int{1, 2, len(values)} {
		for _, setup := range [][]string{{"CREATE TABLE t (id int)"}, nil} {
			t.Run(fmt.Sprint(size, " records in ", len(setup), " tables"), func(t *testing.T) {
				r := start(t, 1, setup...)
				for batch := range slices.Chunk(values, size) {
					r.send(batch...)
					if r.sent += len(batch); r.consumer == nil {
						r.consume("--create", "--add-columns")
					}
					r.awaitOffset(r.sent)
				}
				harness.ExpectRows(t, r.skein, countColumns, "8")
				harness.ExpectRows(t, r.skein, `SELECT id, "userId", a_b, e, "E", late, "aB", last FROM t ORDER BY id`,
					"1,1,1,,,,,", "2,2,2,,,,,", "3,3,,x,3,,,", "4,,4,,,4,40,", "5,,,,,,5,5")
			})
		}
	}
}

func TestConsumersAgreeOnASpelling(t *testing.T) {
	const fields = 5
	r := start(t, 2, "CREATE TABLE t (id int)")
	r.seek("earliest")
	first, second := r.consume("--add-columns"), r.consume("--add-columns")
	harness.Eventually(t, "a partition for each consumer", func(context.Context) error {
		return harness.ContainsAll(first.Stderr.String()+second.Stderr.String(), "partitions [0]", "partitions [1]")
	})
	for i := range fields {
		r.produce(&kgo.Record{Value: fmt.Appendf(nil, `{"user%dId":1}`, i)}, &kgo.Record{Partition: 1, Value: fmt.Appendf(nil, `{"user%d_id":1}`, i)})
		r.await("SELECT count(*) FROM t", fmt.Sprint(2*i+2))
	}
	harness.ExpectRows(t, r.skein, countColumns, fmt.Sprint(1+fields))
}

func TestManyNewColumns(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int)")
	var wide strings.Builder
	for i := range 999 {
		fmt.Fprintf(&wide, `,"f%d":%[1]d`, i)
	}
	r.send(`{"id":1` + wide.String() + `}`)
	r.consume("--add-columns")
	r.await("SELECT f0, f998 FROM t", "0,998")
}
