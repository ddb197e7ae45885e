package simulation

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// createColdBank makes a bank whose rows move to the bucket, with a sweep that runs every second.
func createColdBank(s *simulation) []string {
	return append(createBank(s),
		"CALL skein.set_setting('bucket_sweep_interval', '1s')",
		"CALL skein.set_setting('bucket_sweep_delay', '1s')",
		"ALTER TABLE ledger SET (cold_after = '0')",
		"ALTER TABLE accounts SET (cold_after = '0')",
		pick(s.scheduler, "VACUUM accounts", "VACUUM accounts", "ANALYZE accounts"))
}

// longestVacuum outlasts all outages of a run.
const longestVacuum = 4 * time.Minute

// vacuum moves rows at once. In the background they would wait for a pause in the writes.
func vacuum(c *session, t topic) error {
	defer func(timeout time.Duration) { c.timeout = timeout }(c.timeout)
	c.timeout = pick(c.sim.scheduler, c.timeout, longestVacuum) // Most clients would cancel it.
	began := c.sim.now()
	err := c.exec("VACUUM " + pick(c.sim.scheduler, t.tables...))
	if c.sim.now()-began >= longestVacuum && !c.gateway.dead {
		c.sim.failf("stuck: a VACUUM of %s has not ended after %v", c.name, longestVacuum)
	}
	return err
}

func switchCooling(c *session, t topic) error {
	s := c.sim
	table := pick(s.scheduler, t.tables...)
	if s.table(table).ColdAfter == nil {
		return c.exec("ALTER TABLE " + table + " SET (cold_after = '0')")
	}
	return c.exec("ALTER TABLE " + table + " RESET (cold_after)")
}

// swept returns nil if the bucket has each object that a replica names, and none that no replica holds.
func (s *simulation) swept() error {
	held := map[string]bool{}
	for _, w := range s.workers {
		metadata := w.node.Meta().Local()
		if metadata.Sweep.Stopped != "" || len(metadata.Sweep.Faults) > 0 {
			return fmt.Errorf("the sweep has the state %+v", metadata.Sweep)
		}
		for _, status := range w.node.Host().Tablets() {
			tablet, open := w.node.Host().Tablet(status.Tablet)
			if !open {
				continue
			}
			objects := tablet.Objects()
			for _, o := range objects.Named {
				if int64(len(s.objects[o.Name])) != o.Size {
					return fmt.Errorf("lost object: tablet %d on %s names %s", status.Tablet, w.name, o.Name)
				}
			}
			for _, name := range objects.Held {
				held[name] = true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.objects)) {
		if isObject(name) && !held[name] {
			return fmt.Errorf("the bucket keeps the garbage %s", name)
		}
	}
	return nil
}
