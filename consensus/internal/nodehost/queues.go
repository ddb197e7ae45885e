package nodehost

import (
	"fmt"
	"reflect"
	"sync"
	"unsafe"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftpb"
)

// dragonboat's original sizes, up to which Queues grows the queues.
var maxMessages, maxProposals, maxReads = receiveQueueLen, proposalQueueLen, readQueueLen

// sizesFound is false if a variable is missing in this revision, which leaves it 0 here.
var sizesFound = min(receiveQueueLen, proposalQueueLen, readQueueLen, proposalShards, entrySliceSize, entrySliceFree) > 0

func init() {
	receiveQueueLen, proposalQueueLen, readQueueLen = 16, 32, 64
	proposalShards = 1                     // Each shard has a random source of 5 KiB, and is visited at every tick.
	entrySliceSize, entrySliceFree = 16, 4 // A new slice is allocated whenever all entries are applied.
}

// Queues grows the queues of a host's replicas on demand. It is safe for concurrent use.
type Queues struct {
	replicas                   *sync.Map // dragonboat's, by group
	messages, proposals, reads queueLayout
}

// queueLayout locates one queue of a replica. Producers fill one of its two slices, left and
// right, up to idx. The consumer takes that slice, and producers go on with the other.
type queueLayout struct {
	at            int     // field of the replica that points to it
	mu, size, idx uintptr // offsets
	limit         uint64
}

// queue is a locked queue.
type queue struct {
	value     reflect.Value
	mu        *sync.Mutex
	size, idx *uint64
}

// NewQueues returns the Queues of an open host.
func NewQueues(host *dragonboat.NodeHost) (*Queues, error) {
	q := &Queues{}
	return q, catch(func() error {
		if !sizesFound {
			panic("the variables for the sizes of queues are missing in this revision")
		}
		q.replicas = field(host, hostGuarded, hostReplicas).Addr().Interface().(*sync.Map)
		replica := field(host, hostEngine, snapshotPool, poolReplicas).Type().Elem().Elem()
		q.messages = layoutOf(replica, replicaMessages, maxMessages)
		q.proposals = layoutOf(replica, replicaProposals, maxProposals)
		q.reads = layoutOf(replica, replicaReads, maxReads)
		return nil
	})
}

func layoutOf(replica reflect.Type, name private, limit uint64) queueLayout {
	find := func(in reflect.Type, name private, fits func(reflect.Type) bool) reflect.StructField {
		f := name.in(in)
		if !fits(f.Type) {
			panic(fmt.Sprintf("%s has no fitting field %s in this revision", in, f.Name))
		}
		return f
	}
	is := func(kind reflect.Kind) func(reflect.Type) bool {
		return func(t reflect.Type) bool { return t.Kind() == kind }
	}
	pointer := find(replica, name, is(reflect.Pointer))
	of := pointer.Type.Elem()
	find(of, queueLeft, is(reflect.Slice))
	find(of, queueRight, is(reflect.Slice))
	find(of, queueFillsLeft, is(reflect.Bool))
	return queueLayout{
		at: pointer.Index[0], limit: limit,
		mu:   find(of, queueLock, func(t reflect.Type) bool { return t == reflect.TypeFor[sync.Mutex]() }).Offset,
		size: find(of, queueSize, is(reflect.Uint64)).Offset, idx: find(of, queueLength, is(reflect.Uint64)).Offset,
	}
}

func (l *queueLayout) lock(replica any) queue {
	value := reflect.ValueOf(replica).Elem().Field(l.at)
	p := value.UnsafePointer()
	q := queue{value, (*sync.Mutex)(unsafe.Add(p, l.mu)), (*uint64)(unsafe.Add(p, l.size)), (*uint64)(unsafe.Add(p, l.idx))}
	q.mu.Lock()
	return q
}

// fit grows a queue to twice the size that it needs for n more elements, which leaves room for other producers. It does
// not touch the slice that the consumer holds.
func (l *queueLayout) fit(replica any, n uint64) {
	q := l.lock(replica)
	defer q.mu.Unlock()
	size := *q.size
	for size < 2*(*q.idx+n) && size < l.limit {
		size = min(2*size, l.limit)
	}
	if size == *q.size {
		return
	}
	open := reflect.NewAt(q.value.Type().Elem(), q.value.UnsafePointer()).Interface()
	for _, name := range []private{queueLeft, queueRight} {
		side := field(open, name)
		grown := reflect.MakeSlice(side.Type(), int(size), int(size))
		if field(open, queueFillsLeft).Bool() == (name == queueLeft) {
			reflect.Copy(grown, side.Slice(0, int(*q.idx)))
		}
		side.Set(grown)
	}
	*q.size = size
}

// FitMessages makes room for messages that dragonboat is about to receive, because it drops those that do not fit. q
// may be nil.
func (q *Queues) FitMessages(messages []raftpb.Message) {
	if q == nil {
		return
	}
	counts := make(map[uint64]uint64, len(messages))
	for i := range messages {
		counts[messages[i].ShardID]++
	}
	for group, n := range counts {
		if replica, ok := q.replicas.Load(group); ok {
			q.messages.fit(replica, n)
		}
	}
}

// FitRequest makes room for another proposal and another read, after dragonboat has refused one as busy.
func (q *Queues) FitRequest(group uint64) {
	if replica, ok := q.replicas.Load(group); ok {
		q.proposals.fit(replica, 1)
		q.reads.fit(replica, 1)
	}
}
