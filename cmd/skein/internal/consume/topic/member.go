package topic

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// discoveryInterval is how often a member looks for new partitions.
	discoveryInterval = 3 * time.Second
	leaveTimeout      = 3 * time.Second
)

// Group describes a consumer group.
type Group struct {
	Name           string
	SessionTimeout time.Duration
	// Destination identifies the table. Kafka refuses a member with another one, which would take records from this table.
	Destination string
}

// Assignment is a member's share of the partitions.
type Assignment struct {
	// Joined is false while the member is not in the group.
	Joined     bool
	Partitions []int32
	// Changed is closed when another assignment replaces this one.
	Changed chan struct{}
}

// Member is a member of a consumer group. It fetches no records, and is safe for concurrent use.
type Member struct {
	config Config
	client *kgo.Client
	abort  context.CancelFunc // ends the client's requests

	mu         sync.Mutex
	assignment Assignment
}

// namedBalancer gives a balancer another protocol name. All members of a group need a protocol in common.
type namedBalancer struct {
	kgo.GroupBalancer
	name string
}

func (b namedBalancer) ProtocolName() string { return b.name }

// Join starts to join a group.
func Join(c Config, g Group) (_ *Member, err error) {
	ctx, abort := context.WithCancel(context.Background())
	m := &Member{config: c, abort: abort, assignment: Assignment{Changed: make(chan struct{})}}
	m.client, err = c.client(kgo.WithContext(ctx),
		kgo.ConsumerGroup(g.Name), kgo.ConsumeTopics(c.Name), kgo.DisableAutoCommit(), kgo.MetadataMaxAge(discoveryInterval),
		kgo.Balancers(namedBalancer{kgo.CooperativeStickyBalancer(), "skein-" + g.Destination}),
		kgo.SessionTimeout(g.SessionTimeout), kgo.RebalanceTimeout(g.SessionTimeout), kgo.HeartbeatInterval(g.SessionTimeout/10),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, p map[string][]int32) { m.change(true, p[c.Name], nil) }),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, p map[string][]int32) { m.change(true, nil, p[c.Name]) }),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, p map[string][]int32) { m.change(false, nil, p[c.Name]) }))
	if err != nil {
		abort()
		return nil, err
	}
	m.client.PauseFetchTopics(c.Name)
	return m, nil
}

func (m *Member) change(joined bool, added, removed []int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.assignment
	partitions := slices.DeleteFunc(slices.Concat(old.Partitions, added), func(p int32) bool { return slices.Contains(removed, p) })
	slices.Sort(partitions)
	if partitions = slices.Compact(partitions); joined != old.Joined || !slices.Equal(partitions, old.Partitions) {
		m.assignment = Assignment{joined, partitions, make(chan struct{})}
		close(old.Changed)
	}
}

// Assignment returns the present assignment.
func (m *Member) Assignment() Assignment {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.assignment
}

// AwaitFailure returns the next error of the group's session. The member then tries to join again by itself.
func (m *Member) AwaitFailure(ctx context.Context) error {
	for ctx.Err() == nil {
		for _, failed := range m.client.PollFetches(ctx).Errors() {
			if _, ok := errors.AsType[*kgo.ErrGroupSession](failed.Err); ok {
				return m.config.explain(failed.Err)
			}
		}
	}
	return ctx.Err()
}

// Publish commits positions to the group, for Kafka's tools. No Reader starts from them.
func (m *Member) Publish(ctx context.Context, positions Positions) (err error) {
	offsets := map[int32]kgo.EpochOffset{}
	for _, p := range m.Assignment().Partitions {
		if at, ok := positions[p]; ok {
			offsets[p] = kgo.EpochOffset{Offset: at.Offset, Epoch: NoEpoch}
		}
	}
	if len(offsets) == 0 {
		return nil
	}
	m.client.CommitOffsetsSync(ctx, map[string]map[int32]kgo.EpochOffset{m.config.Name: offsets},
		func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, failure error) {
			if err = failure; err != nil {
				return
			}
			for _, t := range response.Topics {
				for _, p := range t.Partitions {
					err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
				}
			}
		})
	return err
}

// Close leaves the group. If that takes too long, the member's session expires instead.
func (m *Member) Close() {
	defer m.abort()
	defer time.AfterFunc(leaveTimeout, m.abort).Stop()
	m.client.Close()
}
