package topic

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DefaultTombstoneLifetime is Kafka's default of delete.retention.ms.
const DefaultTombstoneLifetime = 24 * time.Hour

const forever = time.Duration(math.MaxInt64)

// TombstoneLifetime returns the age from which compaction may remove a tombstone.
// For a user without DescribeConfigs, it assumes a compacted topic with Kafka's default.
func (i *Inspector) TombstoneLifetime(ctx context.Context) (time.Duration, error) {
	described, err := i.describeConfigs(ctx)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return 0, i.config.explain(err)
	}
	lifetime := DefaultTombstoneLifetime
	for _, c := range described {
		switch {
		case c.Value == nil:
		case c.Name == "cleanup.policy" && !strings.Contains(*c.Value, "compact"):
			return forever, nil
		case c.Name == "delete.retention.ms":
			if lifetime, err = time.ParseDuration(*c.Value + "ms"); err != nil { // It is centuries.
				return forever, nil
			}
		}
	}
	return lifetime, nil
}

func (i *Inspector) describeConfigs(ctx context.Context) ([]kmsg.DescribeConfigsResponseResourceConfig, error) {
	response, err := i.brokers.askAny(ctx, func() kmsg.Request {
		r := kmsg.NewPtrDescribeConfigsRequest()
		r.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: i.config.Name}}
		return r
	})
	if err != nil {
		return nil, err
	}
	topics := response.(*kmsg.DescribeConfigsResponse).Resources
	if len(topics) != 1 {
		return nil, kerr.UnknownTopicOrPartition
	}
	return topics[0].Configs, kerr.ErrorForCode(topics[0].ErrorCode)
}

// Gap is a range of offsets, some of which a reader did not get. To is the offset of the record after the last of those.
type Gap struct{ From, To int64 }

// noteGaps records the offsets that are missing from next on.
func (r *Reader) noteGaps(next int64, p kgo.FetchPartition) {
	if p.Records[len(p.Records)-1].Offset+1-next == int64(len(p.Records)) {
		return
	}
	gap, found := r.gaps[p.Partition]
	for _, record := range p.Records {
		if record.Offset > next {
			gap.To = record.Offset
			if !found {
				gap.From, found = next, true
			}
		}
		next = record.Offset + 1
	}
	if r.gaps == nil {
		r.gaps = map[int32]Gap{}
	}
	r.gaps[p.Partition] = gap
}

// TakeGaps returns the gaps that were fetched since the last call.
func (r *Reader) TakeGaps() (gaps map[int32]Gap) {
	gaps, r.gaps = r.gaps, nil
	return gaps
}

// Compacted reports whether the log lacks an offset of a gap. Otherwise the gap has only aborted records.
func (r *Reader) Compacted(ctx context.Context, partition int32, gap Gap) (bool, error) {
	all, err := newReader(r.config, r.state, Positions{partition: {gap.From, NoEpoch}}, kgo.ReadUncommitted())
	if err != nil {
		return false, err
	}
	defer all.Close()
	for all.fetched[partition].Offset < gap.To {
		if err := cmp.Or(all.poll(ctx), ctx.Err()); err != nil {
			return false, err
		}
		all.pending = nil
	}
	missing, found := all.gaps[partition]
	return found && missing.From < gap.To, nil
}
