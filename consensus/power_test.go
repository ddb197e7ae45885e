package consensus

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skein/consensus/internal/consensustest"
	"skein/internal/testing/testtier"
)

var (
	powerSeed  = flag.Uint64("power.seed", 2, "the first seed of TestManyPowerFailures")
	powerSeeds = flag.Uint64("power.seeds", 2, "its number of seeds")
)

// The simulation replaces dragonboat with a model. These tests run the real host, with all that package nodehost changes
// in it. A seed fixes the faults, but not the timing.
func TestPowerFailuresAndLostMessages(t *testing.T) {
	t.Parallel()
	runPowerFailures(t, 1, 2)
}

func TestManyPowerFailures(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	for i := range *powerSeeds {
		runPowerFailures(t, *powerSeed+i, 8)
	}
}

// powerCase writes to a cluster during faults, and remembers what must stay.
type powerCase struct {
	t        *testing.T
	random   *rand.Rand
	machines []*powerMachine
	tables   []string
	earlier  map[string][]PowerRows // the last check's reads, by table and machine
	lost     int                    // sectors

	lastKey, acks atomic.Int64
	acked         sync.Map // the table of each acknowledged key
}

func runPowerFailures(t *testing.T, seed uint64, rounds int) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprintf("seed=%d,nodes=%d", seed, size), func(t *testing.T) {
			restAfter := []time.Duration{100 * time.Millisecond, 3 * time.Second}[seed%2] // Idle replicas quiesce, or stay parked.
			c := &powerCase{
				t: t, random: rand.New(rand.NewPCG(seed, uint64(size))),
				machines: newPowerMachines(t, size, restAfter), earlier: map[string][]PowerRows{},
			}
			c.boot(c.machines)
			c.onAll("Ready", true)
			c.addTable()
			for round := range rounds {
				victims := size // Only then can no survivor hide a lost write.
				if round%2 == 1 && size > 1 {
					victims = 1 + c.random.IntN(size-1)
				}
				c.round(victims)
				for _, table := range c.tables {
					c.check(table)
				}
			}
			t.Logf("%d acknowledged writes, %d lost sectors", c.acks.Load(), c.lost)
		})
	}
}

func (c *powerCase) boot(machines []*powerMachine) {
	for _, m := range machines {
		m.boot(c.random.Uint64())
	}
}

func (c *powerCase) onAll(method string, argument any) {
	c.t.Helper()
	for _, m := range c.machines {
		m.must(method, argument, nil)
	}
}

func (c *powerCase) addTable() {
	c.tables = append(c.tables, fmt.Sprint("t", len(c.tables)))
	c.machines[c.random.IntN(len(c.machines))].must("Create", c.tables[len(c.tables)-1], nil)
}

func (c *powerCase) loseMessages() {
	for _, m := range c.machines {
		m.must("LoseMessages", []int{1, 5, 20}[c.random.IntN(3)], nil)
	}
}

// round writes to a sleeping tablet, a new one and a third, while some machines lose their power and return.
func (c *powerCase) round(victims int) {
	c.onAll("Asleep", c.tables[0])
	c.loseMessages()
	c.addTable()
	defer c.startWriters(c.tables[0], c.tables[len(c.tables)-1], c.tables[c.random.IntN(len(c.tables))])()
	c.awaitWrites(10 + c.random.Int64N(150))

	var off []*powerMachine
	for _, i := range c.random.Perm(len(c.machines))[:victims] {
		off = append(off, c.machines[i])
	}
	if deaf := c.machines[c.random.IntN(len(c.machines))]; c.random.IntN(2) == 0 {
		deaf.must("LoseMessages", 100, nil) // The last writes are on a bare majority.
		c.awaitWrites(20)
		deaf.must("LoseMessages", 20, nil)
	}
	c.cutPower(off)
	if hasQuorum := 2*victims < len(c.machines); hasQuorum {
		c.awaitWrites(c.random.Int64N(200))
	}
	c.boot(off)
	if c.random.IntN(3) == 0 { // again, during the recovery
		c.cutPower(off)
		c.boot(off)
	}
	c.loseMessages()
	c.awaitWrites(10)
	c.onAll("LoseMessages", 0)
}

// cutPower stops the first machine during a sync, and the others right after it.
func (c *powerCase) cutPower(machines []*powerMachine) {
	_ = machines[0].call("DieAtSync", 1+c.random.IntN(20), nil) // It may die before it answers.
	select {
	case <-machines[0].exited:
	case <-consensustest.Context(c.t).Done():
		c.t.Fatalf("node %d does not sync", machines[0].start.Node)
	}
	for _, m := range machines {
		m.kill()
	}
	for _, m := range machines {
		c.lost += m.loseUnsynced(c.random.Uint64())
	}
}

// startWriters writes to each table through each machine.
func (c *powerCase) startWriters(tables ...string) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var writers sync.WaitGroup
	for _, table := range tables {
		for _, m := range c.machines {
			random := rand.New(rand.NewPCG(c.random.Uint64(), 0))
			writers.Go(func() {
				for ctx.Err() == nil {
					c.write(m, table, random)
				}
			})
		}
	}
	return func() {
		cancel()
		writers.Wait()
	}
}

func (c *powerCase) write(m *powerMachine, table string, random *rand.Rand) {
	w := PowerWrite{Table: table, Key: c.lastKey.Add(1), Bytes: 10, Staged: random.IntN(3) == 0}
	if random.IntN(4) == 0 {
		w.Bytes = random.IntN(90 << 10) // Large rows fill the shared WAL, and the largest bypass it.
	}
	if err := m.call("Write", w, nil); err != nil {
		time.Sleep(powerRetryPause) // The row may or may not appear.
		return
	}
	c.acked.Store(w.Key, table)
	c.acks.Add(1)
}

func (c *powerCase) awaitWrites(n int64) {
	c.t.Helper()
	goal := c.acks.Load() + n
	retryUntilDone(c.t, func() error {
		if missing := goal - c.acks.Load(); missing > 0 {
			return fmt.Errorf("%d of %d writes are not acknowledged", missing, n)
		}
		return nil
	})
}

// check reads all replicas of a table at one log index. A write that has timed out may still arrive between two reads.
func (c *powerCase) check(table string) {
	retryUntilDone(c.t, func() error {
		reads := make([]PowerRows, len(c.machines))
		for i, m := range c.machines {
			m.must("Read", table, &reads[i])
			c.checkNothingIsLost(table, i, reads[i])
			if reads[i].Applied != reads[0].Applied {
				return fmt.Errorf("the replicas of %s stay at the indexes %d and %d", table, reads[0].Applied, reads[i].Applied)
			}
			if !maps.Equal(reads[i].IDs, reads[0].IDs) {
				c.t.Fatalf("%s differs on the nodes 1 and %d:\n%v\n%v", table, i+1, reads[0], reads[i])
			}
		}
		c.earlier[table] = reads
		return nil
	})
}

func (c *powerCase) checkNothingIsLost(table string, machine int, now PowerRows) {
	for key, into := range c.acked.Range {
		if _, found := now.IDs[key.(int64)]; into == table && !found {
			c.t.Fatalf("node %d lacks the acknowledged key %d of %s", machine+1, key, table)
		}
	}
	if c.earlier[table] == nil {
		return
	}
	earlier := c.earlier[table][machine]
	if now.Replica != earlier.Replica {
		c.t.Fatalf("node %d has rebuilt its replica of %s, which was not damaged", machine+1, table)
	}
	for key, was := range earlier.IDs {
		if id, found := now.IDs[key]; !found || id != was {
			c.t.Fatalf("node %d has lost row %d of %s, which an earlier read has seen with the key %d", machine+1, was, table, key)
		}
	}
}
