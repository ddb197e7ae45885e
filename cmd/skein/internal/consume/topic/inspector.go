package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// retryTimeout is how long a request is repeated after a broken connection, or while partitions change their leaders.
const retryTimeout = 2 * time.Second

// The special timestamps and the isolation levels of Kafka's ListOffsets.
const (
	earliest, latest       = -2, -1
	uncommitted, committed = 0, 1
)

var errNoLeader = errors.New("no broker is the leader")

// Inspector asks the brokers about a topic. It is safe for concurrent use.
type Inspector struct {
	config  Config
	brokers *brokers
}

// NewInspector does not wait for the brokers.
func NewInspector(c Config) (*Inspector, error) {
	all, err := newBrokers(c)
	if err != nil {
		return nil, err
	}
	c.unreachable = all.failure
	return &Inspector{c, all}, nil
}

// Config returns a configuration whose readers and members do not wait for brokers that the inspector cannot reach.
func (i *Inspector) Config() Config { return i.config }

// Close ends the connections.
func (i *Inspector) Close() { i.brokers.close() }

// State returns the topic's present state. It fails if the bounds of no partition are known.
func (i *Inspector) State(ctx context.Context) (*State, error) {
	for began := time.Now(); ; {
		s, err := i.inspect(ctx)
		if err != nil {
			return nil, i.config.explain(err)
		}
		switch late := time.Since(began) > retryTimeout; {
		case len(s.Bounds) > 0 && (late || !s.leaderMoved()):
			return s, nil
		case late:
			return nil, i.config.explain(cmp.Or(s.Unreachable[0], errNoLeader))
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(retryTimeout / 10):
		}
	}
}

// leaderMoved reports whether a broker has denied being the leader, or being ready as one.
func (s *State) leaderMoved() bool {
	for _, err := range s.Unreachable {
		if kerr.IsRetriable(err) {
			return true
		}
	}
	return false
}

// inspect asks all leaders at the same time.
func (i *Inspector) inspect(ctx context.Context) (*State, error) {
	now := time.Now()
	detail, addresses, err := i.metadata(ctx)
	if err != nil {
		return nil, err
	}
	s := &State{Name: i.config.Name, ID: idText(detail.TopicID), Partitions: int32(len(detail.Partitions)),
		Bounds: map[int32]Bounds{}, Unreachable: map[int32]error{}, At: now, brokers: len(addresses)}
	led := map[string][]kmsg.MetadataResponseTopicPartition{}
	for _, p := range detail.Partitions {
		if address, ok := addresses[p.Leader]; ok {
			led[address] = append(led[address], p)
		} else {
			s.Unreachable[p.Partition] = errNoLeader
		}
	}
	var asking sync.WaitGroup
	var mu sync.Mutex
	for address, partitions := range led {
		asking.Go(func() {
			starts := i.list(ctx, address, partitions, earliest, uncommitted)
			stables := i.list(ctx, address, partitions, latest, committed)
			ends := i.list(ctx, address, partitions, latest, uncommitted)
			mu.Lock()
			defer mu.Unlock()
			for p, start := range starts {
				if err := cmp.Or(start.err, stables[p].err, ends[p].err); err != nil {
					s.Unreachable[p] = err
				} else {
					s.Bounds[p] = Bounds{start.offset, stables[p].offset, ends[p].offset}
				}
			}
		})
	}
	i.brokers.ping(ctx)
	asking.Wait()
	return s, ctx.Err()
}

// metadata describes the topic, and returns the address of each broker.
func (i *Inspector) metadata(ctx context.Context) (*kmsg.MetadataResponseTopic, map[int32]string, error) {
	response, err := i.brokers.askAny(ctx, func() kmsg.Request { return metadataRequest(i.config.Name) })
	if err != nil {
		return nil, nil, err
	}
	m := response.(*kmsg.MetadataResponse)
	if len(m.Topics) != 1 {
		return nil, nil, cmp.Or[error](kerr.ErrorForCode(m.ErrorCode), kerr.UnknownTopicOrPartition)
	}
	detail := &m.Topics[0]
	if detail.ErrorCode != 0 || len(detail.Partitions) == 0 {
		return nil, nil, cmp.Or(kerr.ErrorForCode(detail.ErrorCode), errNoLeader)
	}
	addresses := map[int32]string{}
	for _, b := range m.Brokers {
		addresses[b.NodeID] = net.JoinHostPort(b.Host, fmt.Sprint(b.Port))
	}
	return detail, addresses, i.brokers.update(slices.Collect(maps.Values(addresses)))
}

func metadataRequest(topics ...string) *kmsg.MetadataRequest {
	r := kmsg.NewPtrMetadataRequest()
	r.Topics = make([]kmsg.MetadataRequestTopic, len(topics)) // nil would mean all
	for k := range topics {
		r.Topics[k].Topic = &topics[k]
	}
	return r
}

// listed is an offset of a partition, or the reason why it is unknown.
type listed struct {
	offset int64
	err    error
}

// list asks a leader for an offset of each of its partitions. The result has them all.
func (i *Inspector) list(ctx context.Context, address string, partitions []kmsg.MetadataResponseTopicPartition, timestamp int64, isolation int8) map[int32]listed {
	response, err := i.brokers.ask(ctx, address, func() kmsg.Request {
		t := kmsg.ListOffsetsRequestTopic{Topic: i.config.Name}
		for _, p := range partitions {
			wanted := kmsg.NewListOffsetsRequestTopicPartition()
			wanted.Partition, wanted.CurrentLeaderEpoch, wanted.Timestamp = p.Partition, p.LeaderEpoch, timestamp
			t.Partitions = append(t.Partitions, wanted)
		}
		r := kmsg.NewPtrListOffsetsRequest()
		r.Topics, r.IsolationLevel, r.TimeoutMillis = append(r.Topics, t), isolation, int32(answerTimeout.Milliseconds())
		return r
	})
	offsets := map[int32]listed{}
	for _, p := range partitions {
		offsets[p.Partition] = listed{err: cmp.Or[error](err, kerr.OffsetNotAvailable)}
	}
	if err != nil {
		return offsets
	}
	for _, t := range response.(*kmsg.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			if _, wanted := offsets[p.Partition]; wanted && (p.ErrorCode != 0 || p.Offset >= 0) {
				offsets[p.Partition] = listed{p.Offset, kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	return offsets
}

// After returns each partition's first position at or after a time.
func (i *Inspector) After(ctx context.Context, t time.Time) (Positions, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, err := i.config.client(kgo.RetryTimeout(retryTimeout))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	offsets, err := kadm.NewClient(client).ListOffsetsAfterMilli(ctx, max(t.UnixMilli(), 0), i.config.Name)
	if err = cmp.Or(err, offsets.Error()); err != nil {
		return nil, i.config.explain(err)
	}
	positions := Positions{}
	offsets.Each(func(o kadm.ListedOffset) { positions[o.Partition] = Position{o.Offset, NoEpoch} })
	return positions, nil
}
