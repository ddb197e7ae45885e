package parquetread

import (
	"fmt"
	"reflect"
	"testing"

	"skein/catalog"
	"skein/internal/exec/vectest"
)

func TestBatchOfAClosedStreamSurvivesTheReuseOfItsBuffers(t *testing.T) {
	file := func(salt int) []byte {
		return encode(t, record(3000, func(i int) []string {
			return []string{fmt.Sprint(i%100 + salt), fmt.Sprintf(`"few %d"`, i%7+salt), fmt.Sprintf(`"many %d"`, i+salt)}
		}, catalog.BigInt, catalog.Text, catalog.Text))
	}
	first, other := open(t, file(0)), file(500)
	for range 10 { // A pool may drop what it is given.
		batches := vectest.Must(first.Read(t.Context(), upTo(1), upTo(3), 1))
		b := *vectest.Must(batches.Next())
		want := appendTexts(make([][]string, 3), &b)
		if err := batches.Close(); err != nil {
			t.Fatal(err)
		}
		if _, texts, err := readTexts(t, other, 1); err != nil || texts[1][0] != "few 500" {
			t.Fatal("the other file is misread:", err)
		}
		if got := appendTexts(make([][]string, 3), &b); !reflect.DeepEqual(got, want) {
			t.Fatal("the batch has changed")
		}
	}
}
