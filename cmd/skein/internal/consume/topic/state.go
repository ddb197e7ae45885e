package topic

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/sqlstate"
)

// NoEpoch is the epoch of a position that no record has led to.
const NoEpoch = -1

// Position is the place of the next record in a partition.
type Position struct {
	Offset int64
	// Epoch is the leader epoch of the record before it, by which a broker detects a truncated log.
	Epoch int32
}

// Positions has a position for each of some partitions.
type Positions map[int32]Position

// Bounds are the offsets of a partition's log.
type Bounds struct {
	Start int64
	// Stable is the first offset of an open transaction, or End. A reader gets no further.
	Stable int64
	End    int64
}

// State describes a topic at a time.
type State struct {
	Name string
	// ID is "" if the brokers have no topic ids.
	ID         string
	Partitions int32
	brokers    int
	// Bounds lacks the partitions that have no leader.
	Bounds map[int32]Bounds
	At     time.Time
}

// Inspector asks the brokers about a topic. It is safe for concurrent use.
type Inspector struct {
	config Config
	client *kgo.Client
}

// NewInspector does not wait for the brokers.
func NewInspector(c Config) (*Inspector, error) {
	client, err := c.client(kgo.RetryTimeout(requestTimeout / 5))
	return &Inspector{c, client}, err
}

// Close ends the connections.
func (i *Inspector) Close() { i.client.Close() }

// State returns the topic's present state.
func (i *Inspector) State(ctx context.Context) (*State, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	admin, name, now := kadm.NewClient(i.client), i.config.Name, time.Now()
	metadata, err := admin.Metadata(ctx, name)
	detail := metadata.Topics[name]
	if err = cmp.Or(err, detail.Err); err != nil {
		return nil, i.config.explain(err)
	}
	s := &State{Name: name, ID: idText(detail.ID), Partitions: int32(len(detail.Partitions)), Bounds: map[int32]Bounds{}, At: now, brokers: len(metadata.Brokers)}
	starts, startErr := admin.ListStartOffsets(ctx, name)
	stables, stableErr := admin.ListCommittedOffsets(ctx, name)
	ends, endErr := admin.ListEndOffsets(ctx, name)
	for p := range s.Partitions {
		if b := (Bounds{listed(starts, name, p), listed(stables, name, p), listed(ends, name, p)}); min(b.Start, b.Stable, b.End) >= 0 {
			s.Bounds[p] = b
		}
	}
	if len(s.Bounds) == 0 {
		return nil, i.config.explain(cmp.Or[error](startErr, stableErr, endErr, starts.Error(), kerr.LeaderNotAvailable))
	}
	return s, nil
}

// listed returns a partition's offset, or -1.
func listed(offsets kadm.ListedOffsets, name string, partition int32) int64 {
	if o, ok := offsets.Lookup(name, partition); ok && o.Err == nil {
		return o.Offset
	}
	return -1
}

// After returns each partition's first position at or after a time.
func (i *Inspector) After(ctx context.Context, t time.Time) (Positions, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	offsets, err := kadm.NewClient(i.client).ListOffsetsAfterMilli(ctx, max(t.UnixMilli(), 0), i.config.Name)
	if err = cmp.Or(err, offsets.Error()); err != nil {
		return nil, i.config.explain(err)
	}
	positions := Positions{}
	offsets.Each(func(o kadm.ListedOffset) { positions[o.Partition] = Position{o.Offset, NoEpoch} })
	return positions, nil
}

// idText spells a topic id as Kafka's tools do.
func idText(id [16]byte) string {
	if id == [16]byte{} {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// Starts returns the first position of every partition, and fails if one is unknown.
func (s *State) Starts() (Positions, error) {
	positions := Positions{}
	for p := range s.Partitions {
		b, ok := s.Bounds[p]
		if !ok {
			return nil, fmt.Errorf("partition %d of topic %s has no leader", p, s.Name)
		}
		positions[p] = Position{b.Start, NoEpoch}
	}
	return positions, nil
}

// EndsBy reports whether a partition is known to end at or before an offset.
func (s *State) EndsBy(partition int32, offset int64) bool {
	b, known := s.Bounds[partition]
	return known && b.End <= offset
}

// Empty reports whether the topic has no records.
func (s *State) Empty() bool {
	for _, b := range s.Bounds {
		if b.Start < b.End {
			return false
		}
	}
	return true
}

// CheckID fails if another id was seen under the topic's name.
func (s *State) CheckID(id string) error {
	if id == s.ID || id == "" || s.ID == "" {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "topic %s was deleted and created again, or these are other brokers", s.Name).
		WithHint("Check --brokers. To read the new topic, run the command once with --seek earliest. The table keeps its rows.")
}

// checkPosition fails if a position lies outside its log. The position must be older than the state.
func (s *State) checkPosition(partition int32, at Position) error {
	switch b, known := s.Bounds[partition]; {
	case known && at.Offset < b.Start:
		return s.expired(partition, at.Offset, b.Start)
	case known && at.Offset > b.End && at.Epoch == NoEpoch: // With an epoch, the leader says where the log has diverged.
		return s.truncated(partition, at.Offset, b.End)
	}
	return nil
}

func (s *State) expired(partition int32, next, start int64) error {
	return sqlstate.New(sqlstate.ObjectNotInState, "the offsets %d to %d of partition %d of topic %s were deleted before they were consumed", next, start-1, partition, s.Name).
		WithHint("To go on without those records, run the command once with --seek stored. Consider a longer retention for the topic.")
}

func (s *State) truncated(partition int32, next, end int64) error {
	return sqlstate.New(sqlstate.ObjectNotInState, "partition %d of topic %s was consumed up to offset %d, but its log was truncated to %d", partition, s.Name, next, end).
		WithHint("The table has records that Kafka has lost. To keep them and go on, run the command once with --seek %d=%d.", partition, end)
}
