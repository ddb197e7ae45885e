package consume

import (
	"fmt"
	"maps"

	"skein/cmd/skein/internal/records"
)

// maxSampledKeys bounds the keys whose partitions a consumer remembers.
const maxSampledKeys = 1 << 16

const versionAdvice = "Kafka orders records only within a partition, so an older change may overwrite a newer one; give --version-by"

// keySample notices keys that have changes in two partitions. It remembers the keys whose hashes begin with some zero
// bits, and asks for more of those when it is full. New partitions move most keys, so any sample shows that.
type keySample struct {
	partitions map[uint64]int32
	zeroBits   int
}

func (s *keySample) includes(hash uint64) bool { return s.zeroBits == 0 || hash>>(64-s.zeroBits) == 0 }

// add returns the partition that has had the same key before, if that is another one.
func (s *keySample) add(place records.KeyPlace) (other int32, moved bool) {
	if !s.includes(place.Hash) {
		return 0, false
	}
	if earlier, known := s.partitions[place.Hash]; known {
		return earlier, earlier != place.Partition
	}
	if s.partitions == nil {
		s.partitions = map[uint64]int32{}
	}
	s.partitions[place.Hash] = place.Partition
	if len(s.partitions) > maxSampledKeys {
		s.zeroBits++
		maps.DeleteFunc(s.partitions, func(hash uint64, _ int32) bool { return !s.includes(hash) })
	}
	return 0, false
}

// reportOrder logs and counts the changes of a committed batch that were out of order, or may have been.
func (c *consumer) reportOrder(rows *records.Batch) {
	if rows.Outdated > 0 {
		c.metrics.outdated.Add(float64(rows.Outdated))
		c.warnings.once("outdated", "a change was left out, because the table has a later version of its key; skein_consumer_outdated_total counts such changes")
	}
	for _, place := range rows.Places {
		other, moved := c.keys.add(place)
		if !moved {
			continue
		}
		c.metrics.unordered.Set(1)
		c.warnings.once("unordered", fmt.Sprintf("one key has changes in the partitions %d and %d. %s", other, place.Partition, versionAdvice))
		return
	}
}

// reportNewPartitions warns a consumer without versions that keys have moved. Two consumers may each see only one side of that.
func (c *consumer) reportNewPartitions(added bool) {
	if upserts := c.Records.Upsert || c.Records.Debezium; added && upserts && c.Records.VersionBy == "" {
		c.metrics.unordered.Set(1)
		c.warnings.once("partitions", "the topic has gained partitions, which moves keys between them. "+versionAdvice)
	}
}
