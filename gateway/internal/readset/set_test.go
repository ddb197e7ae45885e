package readset

import (
	"math/rand/v2"
	"strings"
	"testing"

	"skein/catalog"
	"skein/planner"
)

func tableOf(id catalog.TableID) *catalog.Table {
	return &catalog.Table{ID: id, Name: "t", Columns: []catalog.Column{{Name: "a", Type: catalog.BigInt}, {Name: "b", Type: catalog.BigInt}}}
}

func column(ordinal int) planner.Expr {
	return &planner.Column{Index: ordinal, Name: string(rune('a' + ordinal)), DataType: catalog.BigInt, Null: true}
}

func number(n int) *planner.Literal {
	return &planner.Literal{Value: int64(n), DataType: catalog.BigInt}
}

func compare(op string, a, b planner.Expr) planner.Expr {
	return &planner.Call{Func: op, Args: []planner.Expr{a, b}, DataType: catalog.Boolean, Null: true}
}

func TestKeysWidenToARangeAndThenToTheTable(t *testing.T) {
	var s Set
	table := tableOf(1)
	for n := range 10_000 {
		s.Add(table, 1, planner.Equal(column(0), number(100+n)))
	}
	read := s.Reads()[0]
	if read.whole || s.bytes > maxReadBytes || !strings.Contains(read.conditions[0].String(), "a >= 100") {
		t.Fatalf("whole: %v, with %d bytes and the first condition %v", read.whole, s.bytes, read.conditions[:1])
	}
	for n := range 1000 {
		s.Add(table, 1, planner.Equal(column(1), number(n)))
	}
	if !read.whole || s.bytes != 0 {
		t.Errorf("whole: %v, with %d bytes", read.whole, s.bytes)
	}
}

func TestManyTablesStayWithinTheLimit(t *testing.T) {
	var s Set
	for id := range catalog.TableID(100) {
		list := &planner.InList{Arg: column(0)}
		for n := range 1500 {
			list.List = append(list.List, number(n))
		}
		if s.Add(tableOf(id), 1, list); s.bytes > maxSetBytes {
			t.Fatalf("%d bytes after table %d", s.bytes, id)
		}
	}
	if s.Truncate(0); s.bytes != 0 || s.Has(1) {
		t.Errorf("%d bytes are left", s.bytes)
	}
}

func randomCondition(random *rand.Rand, depth int) planner.Expr {
	operand, value := column(random.IntN(2)), number(random.IntN(10))
	op := []string{"=", "<", "<=", ">", ">=", "<>"}[random.IntN(6)]
	switch choice := random.IntN(3 + 3*min(depth, 1)); choice {
	case 0:
		return compare(op, operand, value)
	case 1:
		return compare(op, value, operand)
	case 2:
		return &planner.InList{Arg: operand, List: []*planner.Literal{value, number(random.IntN(10))}, Negate: random.IntN(4) == 0}
	case 3:
		return planner.Or(randomCondition(random, depth-1), randomCondition(random, depth-1))
	}
	return planner.And(randomCondition(random, depth-1), randomCondition(random, depth-1))
}

// holds evaluates a condition of randomCondition or enclosingRanges.
func holds(e planner.Expr, row [2]int64) bool {
	value := func(e planner.Expr) int64 {
		if c, ok := e.(*planner.Column); ok {
			return row[c.Index]
		}
		return e.(*planner.Literal).Value.(int64)
	}
	if list, ok := e.(*planner.InList); ok {
		return (value(list.Arg) == value(list.List[0]) || value(list.Arg) == value(list.List[1])) != list.Negate
	}
	call := e.(*planner.Call)
	switch call.Func {
	case "and":
		return holds(call.Args[0], row) && holds(call.Args[1], row)
	case "or":
		return holds(call.Args[0], row) || holds(call.Args[1], row)
	}
	a, b := value(call.Args[0]), value(call.Args[1])
	return map[string]bool{"=": a == b, "<": a < b, "<=": a <= b, ">": a > b, ">=": a >= b, "<>": a != b}[call.Func]
}

func TestEnclosingRangesLoseNoRow(t *testing.T) {
	random, bounded := rand.New(rand.NewPCG(1, 0)), 0
	for range 2000 {
		conditions := []planner.Expr{randomCondition(random, 3), randomCondition(random, 3)}
		ranges := enclosingRanges(conditions)
		if ranges == nil {
			continue
		}
		bounded++
		for n := range int64(144) {
			if row := [2]int64{n%12 - 1, n/12 - 1}; holds(planner.Or(conditions...), row) && !holds(ranges, row) {
				t.Fatalf("%v loses row %v of %v", ranges, row, conditions)
			}
		}
	}
	if bounded < 100 {
		t.Errorf("only %d cases have a range", bounded)
	}
}
