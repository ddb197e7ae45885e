package testtier

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
)

// PartsVariable names the environment variable that limits a run to some parts of a suite.
const PartsVariable = "PARTS"

// Parts selects some of the equal parts into which a suite is divided. The zero value selects all.
type Parts struct {
	total    int
	selected map[int]bool
}

// ParseParts reads a selection such as "2,5/12": the second and the fifth of twelve parts.
// The empty text selects all.
func ParseParts(text string) (Parts, error) {
	if text == "" {
		return Parts{}, nil
	}
	numbers, count, _ := strings.Cut(text, "/")
	total, err := strconv.Atoi(count)
	parts := Parts{total: total, selected: map[int]bool{}}
	for number := range strings.SplitSeq(numbers, ",") {
		n, numberErr := strconv.Atoi(number)
		if err != nil || numberErr != nil || n < 1 || n > total {
			return Parts{}, fmt.Errorf("%s=%q is not a list of parts and their total, such as 2,5/12", PartsVariable, text)
		}
		parts.selected[n] = true
	}
	return parts, nil
}

// Select returns the items of the selected parts, in their order. Items are assigned to the parts in
// turn, so that each item is in exactly one part, and neighbours of similar cost are in different ones.
func (p Parts) Select(items []string) []string {
	if p.total == 0 {
		return items
	}
	var selected []string
	for i, item := range items {
		if p.selected[i%p.total+1] {
			selected = append(selected, item)
		}
	}
	return selected
}

// SelectParts returns the items that PartsVariable selects. A test calls it for a long list of input files.
func SelectParts(t testing.TB, items []string) []string {
	t.Helper()
	parts, err := ParseParts(os.Getenv(PartsVariable))
	if err != nil {
		t.Fatal(err)
	}
	return parts.Select(items)
}
