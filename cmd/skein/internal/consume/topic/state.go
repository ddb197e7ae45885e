package topic

import (
	"encoding/base64"
	"maps"
	"slices"
	"time"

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

// UnknownStart is the position of a partition that has been unreachable since the first start. It stands for the start
// of the log at the time when the partition is first reached. Release 0.6 reads it as offset 0 without an epoch.
var UnknownStart = Position{Offset: 0, Epoch: NoEpoch - 1}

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
	// Bounds lacks the unreachable partitions.
	Bounds map[int32]Bounds
	// Unreachable has the reason for each partition whose leader is missing or has not told its bounds.
	Unreachable map[int32]error
	// At is a time before the brokers were asked.
	At time.Time
}

// idText spells a topic id as Kafka's tools do.
func idText(id [16]byte) string {
	if id == [16]byte{} {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// Starts returns the first position of each partition that is reachable.
func (s *State) Starts() Positions {
	positions := Positions{}
	for p, b := range s.Bounds {
		positions[p] = Position{b.Start, NoEpoch}
	}
	return positions
}

// UnreachablePartitions returns the keys of Unreachable in order.
func (s *State) UnreachablePartitions() []int32 { return slices.Sorted(maps.Keys(s.Unreachable)) }

// EndsBy reports whether a partition is known to end at or before an offset.
func (s *State) EndsBy(partition int32, offset int64) bool {
	b, known := s.Bounds[partition]
	return known && b.End <= offset
}

// Empty reports whether the topic is known to have no records.
func (s *State) Empty() bool {
	for _, b := range s.Bounds {
		if b.Start < b.End {
			return false
		}
	}
	return len(s.Unreachable) == 0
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
