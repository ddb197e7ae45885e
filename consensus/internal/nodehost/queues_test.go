package nodehost

import (
	"reflect"
	"slices"
	"sync"
	"testing"
)

func TestQueueGrowsAndKeepsItsElements(t *testing.T) {
	type elements struct {
		size, idx   uint64
		left, right []int
		leftInWrite bool
		mu          sync.Mutex
	}
	type replica struct{ mq *elements }
	taken := []int{8, 9, 0, 0}
	q := &elements{size: 4, idx: 1, left: taken, right: []int{1, 0, 0, 0}, leftInWrite: false, mu: sync.Mutex{}}
	layout := layoutOf(reflect.TypeFor[replica](), replicaMessages, 64)
	for _, step := range []struct{ more, size uint64 }{{1, 4}, {5, 16}, {1, 16}, {1000, 64}} {
		layout.fit(&replica{mq: q}, step.more)
		if q.size != step.size || len(q.left) != int(q.size) || len(q.right) != int(q.size) || q.right[0] != 1 || !slices.Equal(taken, []int{8, 9, 0, 0}) {
			t.Fatalf("with room for %d more: size %d, %v and %v", step.more, q.size, q.left, q.right)
		}
	}
}

func TestDragonboatSizesAreFound(t *testing.T) {
	if !sizesFound || maxMessages <= receiveQueueLen || maxProposals <= proposalQueueLen || maxReads <= readQueueLen {
		t.Errorf("dragonboat's queues have room for %d messages, %d proposals and %d reads", maxMessages, maxProposals, maxReads)
	}
}
