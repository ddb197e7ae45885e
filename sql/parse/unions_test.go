package parse

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
)

// rowsOf evaluates set operations over constants.
func rowsOf(s *pgquery.SelectStmt) []int32 {
	if s.Op == pgquery.SetOperation_SETOP_NONE {
		return []int32{s.TargetList[0].GetResTarget().Val.GetAConst().GetIval().GetIval()}
	}
	return combine(s.Op == pgquery.SetOperation_SETOP_EXCEPT, s.All, rowsOf(s.Larg), rowsOf(s.Rarg))
}

func combine(except, all bool, left, right []int32) []int32 {
	if except {
		left = slices.DeleteFunc(left, func(v int32) bool { return slices.Contains(right, v) })
	} else {
		left = append(left, right...)
	}
	if slices.Sort(left); !all {
		left = slices.Compact(left)
	}
	return left
}

func TestLongUnionsKeepTheirMeaning(t *testing.T) {
	operators := []string{"UNION ALL", "union/**/distinct", "UNION"}
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		var text strings.Builder
		text.WriteString("SELECT 0")
		want, operator := []int32{0}, operators[0]
		for range 1500 {
			if random.IntN(400) == 0 {
				operator = operators[random.IntN(3)]
			}
			next, value := operator, random.Int32N(300)
			if random.IntN(500) == 0 {
				next = "EXCEPT"
			}
			fmt.Fprintf(&text, " %s SELECT %d WHERE ?", next, value)
			want = combine(next == "EXCEPT", next == "UNION ALL", want, []int32{value})
		}
		statements, err := Parse(text.String())
		if err != nil {
			t.Fatal(seed, err)
		}
		if got := rowsOf(statements[0].Tree.GetSelectStmt()); !slices.Equal(got, want) {
			t.Errorf("seed %d: %d rows, want %d", seed, len(got), len(want))
		}
	}
}

func TestBracketsDoNotAdmitALimitInsideAUnion(t *testing.T) {
	for _, branches := range []int{plainBranches + groupBranches - 2, plainBranches + groupBranches - 1, plainBranches + groupBranches} {
		if _, err := Parse(strings.Repeat("SELECT 1 UNION ALL ", branches) + "SELECT 1 LIMIT 1 UNION ALL SELECT 2"); err == nil {
			t.Errorf("LIMIT was accepted after %d branches", branches)
		}
	}
}
