package queryhistory

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"skein/gateway/internal/coordinator"
	"skein/internal/base/usage"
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
	if drops[dropRate] == 0 || drops[dropRate]+len(b.listed) != 10_000 || b.reads.buffered.total > 600*1024 {
		t.Fatalf("%v, and %d listed in %d bytes", drops, len(b.listed), int(b.reads.buffered.total))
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
	const ofOneUser = maxTotals * totalShare / (totalShare + 1)
	bytes := int(b.reads.buffered.total)
	if drops[dropBuffer] == 0 || bytes > maxBuffered || len(b.totals) != ofOneUser+1 || len(b.listed[1].Text) > maxText+len("...") {
		t.Fatalf("%v, %d bytes, %d totals", drops, bytes, len(b.totals))
	}
	totals := b.take(noon).totals
	if other := totals[ofOneUser]; other.text != otherStatements || other.calls != statements-ofOneUser || len(b.totals) != 0 {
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

func (b *buffer) runAs(user, text string, writes bool) drop {
	of := shapeOf(nil, text)
	return b.add(&coordinator.EndedStatement{Text: text, Started: noon, Writes: writes}, totalKey{userKey: userKey{user: user}, fingerprint: of.fingerprint()}, of)
}

func TestNoFloodCrowdsOutTheWritesOfAUser(t *testing.T) {
	testtier.Sequential(t)
	long := strings.Repeat("x", 2000)
	for _, rate := range []float64{16 << 10, 1 << 30} { // The first bound is the rate, and the second the buffer.
		b, dropped := bufferWith(rate), 0
		for i := range 2 * maxTotals {
			b.runAs("bob", fmt.Sprintf("SELECT c%d, '%s'", i, long), false)
			if b.runAs("loader", fmt.Sprintf("INSERT INTO t%d VALUES ('%s')", i, long), true) != "" {
				dropped++
			}
		}
		for i := range 100 {
			if reason := b.runAs("bob", fmt.Sprintf("DELETE FROM t%d WHERE v = '%s'", i%10, long), true); reason != "" {
				t.Fatalf("at rate %g, write %d was dropped: %s", rate, i, reason)
			}
		}
		calls := map[string]int64{}
		for _, total := range b.take(noon).totals {
			if total.writes {
				calls[fmt.Sprint(total.user, " ", total.text == otherWrites)] += total.calls
			}
		}
		if dropped == 0 || calls["bob false"] != 100 || calls["loader true"] == 0 || calls["loader true"]+calls["loader false"] != 2*maxTotals {
			t.Errorf("at rate %g, %d writes were dropped, and the totals count %v", rate, dropped, calls)
		}
	}
}

func TestUsersGetTheirTokensBackAlike(t *testing.T) {
	var q quota
	for user, held := range map[string]float64{"a": 10, "b": 500, "c": 1000} {
		q.take(userKey{user: user}, held)
	}
	q.drain(210)
	if b, c := q.held[userKey{user: "b"}], q.held[userKey{user: "c"}]; len(q.held) != 2 || b != 400 || c != 900 || q.total != 1300 {
		t.Errorf("the quota is %+v", q)
	}
}

func TestATotalSumsUsageAndMergedExecutions(t *testing.T) {
	b, of := bufferWith(1<<20), shapeOf(nil, "DELETE FROM t")
	add := func(memory int64) {
		meter := new(usage.Meter)
		meter.Add(usage.Totals{CPU: time.Second, Memory: memory, Scanned: 10, Fetched: 1})
		b.add(&coordinator.EndedStatement{Started: noon, Took: 8 * time.Millisecond, Merged: 3, Meter: meter}, totalKey{fingerprint: of.fingerprint()}, of)
	}
	add(7)
	add(5)
	b.policy.storesUsage = true
	add(9)
	totals := b.take(noon).totals
	if got := totals[0]; got.used != (usage.Totals{CPU: 2 * time.Second, Memory: 7, Scanned: 20, Fetched: 2}) || got.calls != 8 || got.most != 2 || got.squares != 32 {
		t.Errorf("the total is %+v", got)
	}
	if len(totals) != 2 || totals[0].storesUsage() || !totals[1].storesUsage() || totals[1].calls != 4 {
		t.Errorf("a total has continued in another table: %+v", totals)
	}
}
