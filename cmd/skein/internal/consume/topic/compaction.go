package topic

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// defaultTombstoneLifetime is Kafka's default of delete.retention.ms.
const defaultTombstoneLifetime = 24 * time.Hour

// TombstoneLifetime returns the age from which compaction may remove a tombstone, and whether it ever does.
// If the brokers do not say, as to a user without DescribeConfigs, it assumes a compacted topic with Kafka's default.
func (i *Inspector) TombstoneLifetime(ctx context.Context) (lifetime time.Duration, limited bool) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	topics, err := kadm.NewClient(i.client).DescribeTopicConfigs(ctx, i.config.Name)
	if lifetime = defaultTombstoneLifetime; err != nil || len(topics) == 0 {
		return lifetime, true
	}
	for _, c := range topics[0].Configs {
		switch {
		case c.Key == "cleanup.policy" && !strings.Contains(c.MaybeValue(), "compact"):
			return 0, false
		case c.Key == "delete.retention.ms":
			if lifetime, err = time.ParseDuration(c.MaybeValue() + "ms"); err != nil { // It is centuries.
				return 0, false
			}
		}
	}
	return lifetime, true
}
