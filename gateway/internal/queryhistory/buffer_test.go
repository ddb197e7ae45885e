package queryhistory

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"skein/gateway/internal/coordinator"
	"skein/internal/testing/testtier"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func bufferWith(rate float64) *buffer {
	b := newBuffer()
	b.applyPolicy(policy{retention: 24 * time.Hour, rate: rate})
	return &b
}

func (b *buffer) run(text string, at time.Time, took time.Duration) drop {
	of := shapeOf(nil, text)
	return b.add(&coordinator.EndedStatement{Text: clipWithoutSecrets(text), Started: at, Took: took, Rows: 2}, totalKey{fingerprint: of.fingerprint()}, of)
}

func TestAFloodLeavesRoomForOtherStatements(t *testing.T) {
	b, drops := bufferWith(1024), map[drop]int{}
	for i := range 10_000 {
		drops[b.run(fmt.Sprint("SELECT ", i), noon, time.Millisecond)]++
	}
	if drops[dropRate] == 0 || drops[dropRate]+len(b.listed) != 10_000 || b.bytes > 600*1024 {
		t.Fatalf("%v, and %d listed in %d bytes", drops, len(b.listed), b.bytes)
	}
	if b.run("DROP TABLE t", noon, 0) != "" || b.run("SELECT 1", noon, notableTime) != "" {
		t.Error("a rare or a slow statement was dropped")
	}
	if b.run("SELECT 1", noon.Add(time.Minute), 3*time.Millisecond) != "" {
		t.Error("the credit has not come back")
	}
	got := b.take(noon).totals[0]
	if got.calls != 10_002 || got.rows != 20_004 || got.sum != 11_003 || got.least != 1 || got.most != 1000 || got.squares != 1_010_009 {
		t.Errorf("the total is %+v", got)
	}
}

func TestTheBufferIsBounded(t *testing.T) {
	testtier.Sequential(t)
	b, drops := bufferWith(1<<30), map[drop]int{}
	const statements = 3 * maxTotals
	for i := range statements {
		var text string
		if i%2 == 1 && i < 4*maxBuffered/maxText { // twice as much as the buffer holds
			text = strings.Repeat("é", maxText)
		}
		drops[b.run(fmt.Sprintf("SELECT c%d, '%s'", i, text), noon, 0)]++
	}
	if drops[dropBuffer] == 0 || b.bytes > maxBuffered || len(b.totals) != maxTotals+1 || len(b.listed[1].Text) > maxText+len("...") {
		t.Fatalf("%v, %d bytes, %d totals", drops, b.bytes, len(b.totals))
	}
	totals := b.take(noon).totals
	if other := totals[maxTotals]; other.text != otherStatements || other.calls != statements-maxTotals || len(b.totals) != 0 {
		t.Errorf("the last total is %+v, and %d stay", other, len(b.totals))
	}
}

func TestATotalIsRewrittenUntilItIsOldOrReset(t *testing.T) {
	b := bufferWith(1 << 20)
	next := func(at time.Time) total {
		b.run("SELECT 1", at, 0)
		return b.take(at).totals[0]
	}
	first := next(noon)
	if idle := b.take(noon); !idle.empty() {
		t.Errorf("an idle gateway writes %+v", idle)
	}
	later := noon.Add(2 * totalLife)
	if again := next(later); again.row != first.row || again.calls != 2 {
		t.Errorf("the second call gave %+v", again)
	}
	if fresh := next(later); fresh.row == first.row || fresh.calls != 1 {
		t.Errorf("an old total went on as %+v", fresh)
	}
	b.applyPolicy(policy{retention: time.Hour, rate: 1 << 20, reset: 7})
	if reset := next(later); reset.calls != 1 || reset.reset != 7 {
		t.Errorf("a reset gave %+v", reset)
	}
	b.run("SELECT 1", later, 0)
	if b.applyPolicy(policy{reset: 7}); len(b.listed)+len(b.totals) > 0 {
		t.Error("a history that is off keeps statements")
	}
}
