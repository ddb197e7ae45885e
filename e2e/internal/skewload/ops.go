package skewload

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"skein/e2e/internal/isolation"
)

const (
	// openKeys is the number of lists and sets in use at a time. The odd keys are those of sets.
	openKeys = 8
	// writesPerKey is the number of attempted writes after which a new list or set replaces one.
	writesPerKey = 12
)

func readOf(key int) isolation.Op { return isolation.Op{Key: key, Set: key%2 == 1} }

// chooseRead returns a read of a list or set in use.
func (l *Load) chooseRead(random *rand.Rand) isolation.Op {
	l.mu.Lock()
	defer l.mu.Unlock()
	return readOf(l.open[random.IntN(openKeys)].key)
}

// chooseWrite returns a write of a new element to a set, or perhaps to a list.
func (l *Load) chooseWrite(random *rand.Rand, onlySets bool) isolation.Op {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := random.IntN(openKeys)
	if onlySets {
		at |= 1
	}
	open := &l.open[at]
	if open.writes == writesPerKey {
		open.key, open.writes = open.key+openKeys, 0
	}
	open.writes++
	l.elements++
	op := readOf(open.key)
	op.Element = l.elements
	return op
}

// statementOf returns the SQL of an operation.
func statementOf(op isolation.Op) string {
	switch writes := op.Element != 0; {
	case op.Set && writes:
		return fmt.Sprintf("INSERT INTO skew_rows VALUES (%d, %d)", op.Element, op.Key)
	case op.Set:
		return fmt.Sprintf("SELECT element FROM skew_rows WHERE k = %d", op.Key)
	case writes:
		return fmt.Sprintf("INSERT INTO skew_lists AS l VALUES (%d, '%d') ON CONFLICT (k) DO UPDATE SET v = l.v || ' ' || excluded.v", op.Key, op.Element)
	}
	return fmt.Sprintf("SELECT v FROM skew_lists WHERE k = %d", op.Key)
}

// parseElements returns the numbers in the result of a read.
func parseElements(rows []string) (elements []int, _ error) {
	for field := range strings.FieldsSeq(strings.Join(rows, " ")) {
		n, err := strconv.Atoi(field)
		if err != nil {
			return nil, fmt.Errorf("a read returns %q: %w", rows, err)
		}
		elements = append(elements, n)
	}
	return elements, nil
}
