package transport

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/lni/dragonboat/v4/raftpb"
)

// maxSenders bounds the replicas of one group that are known only from their messages.
const maxSenders = 32

// Registry maps the replicas of Raft groups to their nodes. It implements nodehost.Registry,
// and is safe for concurrent use.
//
// A group's membership is authoritative. A message also shows where its sender is, which lets
// a new replica answer the leader before it has received the membership.
//
// The registry holds only the groups between Track and Forget, which are those with a local replica.
type Registry struct {
	book    *AddressBook
	log     *slog.Logger
	removed func(group uint64)

	mu     sync.RWMutex
	groups map[uint64]*locations
}

// locations holds the Targets of one group's replicas, by replica id.
type locations struct {
	members map[uint64]string
	senders map[uint64]string // of replicas that are not in members
	warned  bool              // a conflict was logged
}

func (l *locations) target(replica uint64) string {
	if target, ok := l.members[replica]; ok {
		return target
	}
	return l.senders[replica]
}

// NewRegistry returns an empty registry. It calls onRemoved when a group removes its local replica.
func NewRegistry(book *AddressBook, log *slog.Logger, onRemoved func(group uint64)) *Registry {
	return &Registry{book: book, log: log, removed: onRemoved, groups: map[uint64]*locations{}}
}

// Track registers a group before its local replica starts.
func (r *Registry) Track(group uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.groups[group] == nil {
		r.groups[group] = &locations{members: map[uint64]string{}, senders: map[uint64]string{}}
	}
}

// Forget deletes a group. Late messages do not recreate it.
func (r *Registry) Forget(group uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.groups, group)
}

// Add records a member. It replaces whatever was known about the replica.
func (r *Registry) Add(group, replica uint64, target string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.groups[group]; l != nil {
		l.members[replica] = target
		delete(l.senders, replica)
	}
}

// Remove deletes a member.
func (r *Registry) Remove(group, replica uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.groups[group]; l != nil {
		delete(l.members, replica)
	}
}

// Members lists the replica ids of a group, in no order. It may include removed ones, whose removal a snapshot has skipped.
func (r *Registry) Members(group uint64) []uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if l := r.groups[group]; l != nil {
		return slices.Collect(maps.Keys(l.members))
	}
	return nil
}

// RemoveShard is called by dragonboat when a group has removed its local replica.
func (r *Registry) RemoveShard(group uint64) {
	r.removed(group)
	r.Forget(group)
}

// Close does nothing.
func (r *Registry) Close() error { return nil }

// Resolve returns the address of a replica, and the key of the connection to use.
func (r *Registry) Resolve(group, replica uint64) (address, key string, err error) {
	target, _ := r.target(group, replica)
	if target == "" {
		return "", "", fmt.Errorf("group %d has no known replica %d", group, replica)
	}
	if address, key = r.book.route(target, group); address == "" {
		return "", "", fmt.Errorf("the address of replica %d of group %d is unknown", replica, group)
	}
	return address, key, nil
}

func (r *Registry) target(group, replica uint64) (target string, tracked bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if l := r.groups[group]; l != nil {
		return l.target(replica), true
	}
	return "", false
}

func (r *Registry) tracks(group uint64) bool {
	_, tracked := r.target(group, 0)
	return tracked
}

// filter records the senders of an incoming batch. It removes the messages of a replica that is a member on another
// node, because Raft would count them as that member's. It clears the source address, so that dragonboat does not add
// the senders to the registry as members.
func (r *Registry) filter(batch *raftpb.MessageBatch) {
	source := batch.SourceAddress
	batch.SourceAddress = ""
	batch.Requests = slices.DeleteFunc(batch.Requests, func(m raftpb.Message) bool {
		target, tracked := r.target(m.ShardID, m.From)
		return tracked && m.From != 0 && target != source && !r.addSender(m.ShardID, m.From, source)
	})
}

// addSender records a sender. It returns false if the replica is a member on another node.
func (r *Registry) addSender(group, replica uint64, source string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.groups[group]
	if l == nil {
		return true
	}
	if target, member := l.members[replica]; member {
		if target != source && !l.warned {
			l.warned = true
			r.log.Warn("dropping the messages of a replica that is a member on another node",
				"group", group, "replica", replica, "from", r.book.addressOf(source), "member", r.book.addressOf(target))
		}
		return target == source
	}
	if len(l.senders) >= maxSenders {
		clear(l.senders) // A live sender is added again by its next message.
	}
	l.senders[replica] = source
	return true
}
