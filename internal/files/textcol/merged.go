package textcol

import (
	"bytes"
	"fmt"
	"regexp"

	"skein/internal/files/textrows"
)

// quantity matches the names of columns in which 3.10 and 3.1 are one amount.
var quantity = regexp.MustCompile(`(?i)(^|[^a-z])(price|amount|cost|total|balance|fee|tax|salary|revenue|discount|rate|weight|preis|betrag)s?($|[^a-z])`)

// MayMerge reports whether two values may differ only in zeros at the end, as 3.10 and 3.1
// do. Numbers with a fixed count of places cannot, nor can those without such zeros.
func (p *Profile) MayMerge() bool {
	return p.classes.only(Marks{}.accepted()|spelledNull) && p.magnitude.mayMerge()
}

// maxFractions bounds a Fractions. A column with more values is a measurement.
const maxFractions = 1 << 16

// Fractions finds two values of a column that differ only in zeros at the end.
type Fractions struct {
	lengths map[string]int // of the first spelling of each value
	done    bool
}

// AddColumn adds a column of a block, and records such a pair in p. It reports whether more
// values are wanted.
func (f *Fractions) AddColumn(b *textrows.Block, column, width int, p *Profile) bool {
	if f.lengths == nil {
		f.lengths = map[string]int{}
	}
	for row := 0; row < len(b.Rows) && !f.done; row++ {
		text := trim(b.Cells[row*width+column].Text(b.Data))
		value := bytes.TrimRight(text, "0")
		if !plainNumber(text, new(magnitude)).has(point|pointOrGroup) || value[len(value)-1] == '.' {
			continue
		}
		if n, seen := f.lengths[string(value)]; !seen {
			f.lengths[string(value)] = len(text)
			f.done = len(f.lengths) == maxFractions
		} else {
			f.done = n != len(text)
			if f.done {
				p.merged = fmt.Sprintf("%s would equal %s%s", text, value, bytes.Repeat([]byte("0"), n-len(value)))
			}
		}
	}
	return !f.done
}
