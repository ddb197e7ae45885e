package reader

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"skein/internal/files/source"
	"skein/internal/files/xlsx/xlsxtest"
	"skein/sqlstate"
)

// randomSheet is a table as a person may lay it out. Each row of its data starts with a name of its own.
type randomSheet struct {
	*rand.Rand
	lines, names []string
	// plain says that nothing in the sheet leaves a doubt, and totals that it ends with a row of totals.
	plain, totals bool
}

func (s *randomSheet) pick(choices ...string) string { return choices[s.IntN(len(choices))] }

// name returns a new name with some words. It has no digit, which would set it apart from a title.
func (s *randomSheet) name(words int) string {
	n := len(s.names)
	s.names = append(s.names, fmt.Sprintf("Z%c%c", 'a'+n/26, 'a'+n%26)+strings.Repeat(" Lee", words-1))
	return s.names[n]
}

func newRandomSheet(seed uint64, formulas bool) *randomSheet {
	s := &randomSheet{Rand: rand.New(rand.NewPCG(seed, 1))}
	if s.IntN(3) == 0 {
		s.lines = append(s.lines, s.pick("Sales report", "Guests in 2024", "Unit: kg"), "")
	}
	if s.IntN(3) == 0 {
		s.addList()
	} else {
		s.addAmounts(formulas)
	}
	return s
}

// addList adds a column of names, of which the last have remarks.
func (s *randomSheet) addList() {
	s.lines = append(s.lines, s.pick("name", "guest", "Who came"))
	words, remarks := 1+s.IntN(2), s.IntN(3)
	for range 1 + s.IntN([]int{4, 12, 250}[s.IntN(3)]) {
		s.lines = append(s.lines, s.name(words))
	}
	if s.IntN(3) == 0 && len(s.names) > 1 {
		s.lines = append(s.lines, "")
	}
	for i := range 2 + s.IntN(6) {
		s.lines = append(s.lines, s.name(words)+"|"+[]string{s.pick("moved", "left", "ill"), strconv.Itoa(i), s.pick("Bath|x", "York")}[remarks])
	}
}

// addAmounts adds rows with two numbers, and then rows that resemble a footer.
func (s *randomSheet) addAmounts(formulas bool) {
	s.lines = append(s.lines, s.pick("name|seat|cost", "Guest|Seats|Paid"))
	first, seats, cost, words := len(s.lines)+1, 0, 0, 1+s.IntN(3)
	formula := func(text string, value int) string {
		if !formulas {
			return strconv.Itoa(value)
		}
		return fmt.Sprintf("=%s>%d", text, value)
	}
	sum := func(column string, value int) string {
		return formula(fmt.Sprintf("SUM(%s%d:%[1]s%[3]d)", column, first, len(s.lines)), value)
	}
	add := func(seat, amount int, text string) {
		s.lines, seats, cost = append(s.lines, fmt.Sprintf("%s|%d|%s", s.name(words), seat, text)), seats+seat, cost+amount
	}
	for range 2 + s.IntN([]int{5, 300}[s.IntN(2)]) {
		amount := 1 + s.IntN(90)
		add(1+s.IntN(9), amount, strconv.Itoa(amount))
	}
	s.plain = true
	for range s.IntN(3) {
		if s.IntN(2) == 0 {
			s.lines = append(s.lines, "")
		}
		switch s.IntN(6) {
		case 0:
			for range 1 + s.IntN(80) {
				s.lines = append(s.lines, s.name(words))
			}
		case 1:
			for range 1 + s.IntN(4) {
				amount := 1 + s.IntN(90)
				add(1, amount, formula("SUBTOTAL(109,Other[Cost])", amount))
			}
			s.plain = false
		case 2: // One cell sums up its column.
			add(seats+1, cost, sum("C", cost))
			s.plain = false
		case 3: // The values equal the sums by chance.
			add(seats, cost, strconv.Itoa(cost))
		case 4:
			s.lines, s.plain = append(s.lines, "|"+s.name(words)), false
		case 5:
			s.lines, s.plain = append(s.lines, s.lines[first-2]), false
		}
	}
	if s.totals = s.IntN(3) == 0; s.totals {
		s.lines = append(s.lines, fmt.Sprintf("Total|%s|%s", sum("B", seats), sum("C", cost)))
	}
}

// csv returns the sheet as a spreadsheet exports it, with equally many fields in each line.
func (s *randomSheet) csv() []byte {
	width := 0
	for _, line := range s.lines {
		width = max(width, strings.Count(line, "|"))
	}
	var out []byte
	for _, line := range s.lines {
		out = fmt.Appendln(out, strings.ReplaceAll(line, "|", ",")+strings.Repeat(",", width-strings.Count(line, "|")))
	}
	return out
}

func TestNoRowIsLost(t *testing.T) {
	for seed := range uint64(300) {
		workbook := seed%3 > 0
		s := newRandomSheet(seed, workbook)
		text := strings.Join(s.lines, "\n")
		file := source.Memory("t.csv", s.csv())
		if workbook {
			file = source.Memory("t.xlsx", xlsxtest.Workbook(text))
		}
		r, err := readAll([]source.File{file}, Options{}, ReadOptions{})
		if err != nil {
			if s.plain || sqlstate.CodeOf(err) != sqlstate.BadCopyFormat || !strings.Contains(err.Error(), "--") {
				t.Errorf("seed %d: %v\n%.400q", seed, err, text)
			}
			continue
		}
		all := strings.Join(r.rows, "")
		if at := slices.IndexFunc(s.names, func(name string) bool { return !strings.Contains(all, "|"+name+"|") }); at >= 0 {
			t.Errorf("seed %d: %s lacks the row of %s: %q\n%.400q", seed, file.Name(), s.names[at], r.notices, text)
		}
		if workbook && s.totals && strings.Contains(all, "|Total|") {
			t.Errorf("seed %d: the totals are loaded\n%.400q", seed, text)
		}
	}
}
