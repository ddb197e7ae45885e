package consensus

import (
	"testing"
	"time"
)

// The scrubber finds damage in data that no query reads.
func TestDamageFoundByScrubbing(t *testing.T) {
	t.Parallel()
	c, table, sum := repairCase(t, func(cfg *NodeConfig) {
		cfg.Host.ScrubEvery, cfg.Host.ScrubBytes = 100*time.Millisecond, 1<<20
	})
	tablet := table.Tablets[0].ID
	old := c.replicaID(2, tablet)
	c.damageValues(2)
	c.rebuilt(2, tablet, old, sum)
}
