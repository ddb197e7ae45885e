package interleave

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// The most orders that the oracle tries for a final verdict, and for each candidate while shrinking.
const (
	verdictLimit = 300
	guessLimit   = 6
)

// Result describes a schedule that Check has run.
type Result struct {
	// Failure is empty unless PostgreSQL cannot give the history. It is a schedule, with the reason in comments.
	Failure string
	// Undecided is the history if it has too many orders to try, and none of those tried gives it.
	Undecided string

	Statements, Waits, Errors, Deadlocks int
}

// Check runs a schedule on Skein, and judges its history. It shrinks a failure for about shrinkTime.
func Check(ctx context.Context, skein, postgres *Database, s Schedule, shrinkTime time.Duration) (Result, error) {
	h, err := record(ctx, skein, s)
	if err != nil {
		return Result{}, fmt.Errorf("%w\n%v", err, h)
	}
	result := h.counts()
	v, err := judge(ctx, postgres, h, verdictLimit)
	if err != nil || v.legal {
		return result, err
	}
	// A smaller history is easier to read. It also has fewer orders, so the search may come to an end.
	if small := shrink(ctx, skein, postgres, h, time.Now().Add(shrinkTime)); len(small.Steps) < len(h.Steps) {
		if w, err := judge(ctx, postgres, small, verdictLimit); err != nil {
			return result, err
		} else if w.certain && !w.legal {
			h, v = small, w
		}
	}
	if v.certain {
		result.Failure = fmt.Sprintf("%v# PostgreSQL cannot give this history: %s\n", h, v.reason)
	} else {
		result.Undecided = fmt.Sprintf("%v# In the most likely order: %s\n", h, v.reason)
	}
	return result, nil
}

func (h history) counts() Result {
	result := Result{Statements: len(h.calls)}
	for _, c := range h.calls {
		if c.waited {
			result.Waits++
		}
		if c.err != nil {
			result.Errors++
		}
		if c.code == deadlockDetected {
			result.Deadlocks++
		}
	}
	return result
}

// shrink removes steps from a history's schedule for as long as the new history seems illegal too.
func shrink(ctx context.Context, skein, postgres *Database, h history, deadline time.Time) history {
	without := func(unwanted func(i int) bool) bool {
		s := Schedule{Name: h.Name, Setup: h.Setup}
		for i, step := range h.Steps {
			if !unwanted(i) {
				s.Steps = append(s.Steps, step)
			}
		}
		if len(s.Steps) == len(h.Steps) || time.Now().After(deadline) {
			return false
		}
		smaller, err := record(ctx, skein, s)
		if err != nil {
			return false
		}
		if v, err := judge(ctx, postgres, smaller, guessLimit); err != nil || v.legal {
			return false
		}
		h = smaller
		return true
	}
	for session := 1; session <= MaxSessions; session++ {
		without(func(i int) bool { return h.Steps[i].Session == session })
	}
	for _, parts := range []func([]Step) [][]int{transactionsOf, statementsOf, statementsOf} {
		for n := len(parts(h.Steps)) - 1; n >= 0; n-- {
			part := parts(h.Steps)[n]
			without(func(i int) bool { return slices.Contains(part, i) })
		}
	}
	return h
}

// transactionsOf returns the indexes of the steps of each transaction.
func transactionsOf(steps []Step) (parts [][]int) {
	open := map[int]int{} // the part of each session that is in a block
	for i, step := range steps {
		part, inBlock := open[step.Session]
		if !inBlock {
			part, parts = len(parts), append(parts, nil)
		}
		parts[part] = append(parts[part], i)
		if beginsBlock.MatchString(step.SQL) {
			open[step.Session] = part
		} else if endsBlock.MatchString(step.SQL) {
			delete(open, step.Session)
		}
	}
	return parts
}

// statementsOf returns the index of each step that neither begins nor ends a transaction block.
func statementsOf(steps []Step) (parts [][]int) {
	for i, step := range steps {
		if !beginsBlock.MatchString(step.SQL) && !endsBlock.MatchString(step.SQL) {
			parts = append(parts, []int{i})
		}
	}
	return parts
}
