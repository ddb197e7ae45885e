package merge_test

import (
	"cmp"
	"fmt"

	"skein/merge"
)

// Two shards send pages of two rows. Only the first needs a refill.
func ExampleExactTopK() {
	unsent := [][]int{{1, 2, 3, 8}, {5, 6, 7}}
	nextPage := func(shard, size int) merge.Page[int] {
		rows := unsent[shard]
		if size >= len(rows) {
			return merge.Page[int]{Rows: rows}
		}
		unsent[shard] = rows[size:]
		return merge.Page[int]{Rows: rows[:size], Bound: &rows[size]}
	}
	fetch := func(refills []merge.Refill) (pages []merge.Page[int], err error) {
		for _, r := range refills {
			fmt.Printf("refill %+v\n", r)
			pages = append(pages, nextPage(r.Shard, r.Limit))
		}
		return pages, nil
	}
	first := []merge.Page[int]{nextPage(0, 2), nextPage(1, 2)}
	fmt.Println(merge.ExactTopK(first, 3, cmp.Compare, fetch))
	// Output:
	// refill {Shard:0 Limit:1}
	// [1 2 3] <nil>
}

func ExampleMerger() {
	inputs := [][]string{{"ant", "cat"}, {}, {"bee", "dog"}}
	m := merge.NewMerger(len(inputs),
		func(i int) (uint64, bool) { return 0, len(inputs[i]) > 0 },
		func(i, j int) int { return cmp.Compare(inputs[i][0], inputs[j][0]) })
	for i, ok := m.Min(); ok; i, ok = m.Min() {
		fmt.Print(inputs[i][0], " ")
		if inputs[i] = inputs[i][1:]; len(inputs[i]) > 0 {
			m.Advance(0)
		} else {
			m.Remove()
		}
	}
	// Output: ant bee cat dog
}
