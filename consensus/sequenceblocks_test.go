package consensus

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"testing"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/metastore"
)

// sequenceCase is a cluster with some sequences, which count from 1.
type sequenceCase struct{ *testCluster }

func newSequenceCase(t *testing.T, nodes, sequences int) sequenceCase {
	c := sequenceCase{newCluster(t, nodes, nil)}
	for id := range c.members {
		c.start(id)
	}
	c.ready()
	for i := range sequences {
		name := fmt.Sprint("q", i)
		c.call(1, metastore.DefineSequence{RequestID: name, Sequence: catalog.Sequence{
			Schema: "public", Name: name, SequenceOptions: catalog.SequenceOptions{Bits: 64, Start: 1, Increment: 1, Min: 1, Max: 1 << 40, Cache: 1},
		}})
	}
	return c
}

// call sends a command as a gateway does.
func (c sequenceCase) call(on catalog.NodeID, request metastore.Request) (reply metastore.TableReply) {
	body, err := json.Marshal(request)
	if err == nil {
		body, err = c.nodes[on].Meta().Handle(consensustest.Context(c.t), request.Command(), body)
	}
	if err == nil {
		err = json.Unmarshal(body, &reply)
	}
	if err != nil {
		c.t.Errorf("%s on node %d: %v", request.Command(), on, err)
	}
	return reply
}

func (c sequenceCase) id(sequence int) catalog.SequenceID {
	return c.nodes[1].Meta().Local().Sequences[sequence].ID
}

// draw returns the first of count values.
func (c sequenceCase) draw(on catalog.NodeID, sequence int, count int64) int64 {
	if values := c.call(on, metastore.AllocateValues{ID: c.id(sequence), Count: count}).Values; values != nil {
		return values.First
	}
	return 0
}

func TestBlocksKeepTheOrderOfValuesAcrossWorkers(t *testing.T) {
	t.Parallel()
	c := newSequenceCase(t, 3, 1)
	const values = 3 * sequenceBlock
	for want := int64(1); want <= values; want++ {
		if got := c.draw(1, 0, 1); got != want {
			t.Fatalf("value %d, want %d", got, want)
		}
	}
	if changes := c.nodes[1].Meta().Local().Sequences[0].Changes; changes > 8 {
		t.Errorf("%d values took %d changes", values, changes)
	}
	last, gaps := int64(values), 0
	for i := range 60 {
		got := c.draw(catalog.NodeID(1+(i+3)/3%3), 0, 1)
		if got <= last {
			t.Fatalf("value %d after %d", got, last)
		} else if got > last+1 {
			gaps++
		}
		last = got
	}
	if gaps > len(c.nodes) {
		t.Errorf("workers that take turns have left %d gaps", gaps)
	}
}

func TestABlockEndsWhenAnotherWorkerSetsItsSequence(t *testing.T) {
	t.Parallel()
	c := newSequenceCase(t, 3, 1)
	for range 3 {
		c.draw(1, 0, 1)
	}
	c.call(2, metastore.SetSequence{RequestID: "set", ID: c.id(0), Last: 1000, Called: true})
	if got := c.draw(1, 0, 1); got != 1001 {
		t.Errorf("the next value is %d", got)
	}
}

func TestConcurrentAllocationsLeaveNoGap(t *testing.T) {
	t.Parallel()
	c := newSequenceCase(t, 3, 1)
	const clients, rounds = 6, 20
	drawn := make([][]int64, clients)
	var all sync.WaitGroup
	for client := range clients {
		all.Go(func() {
			for round := range rounds {
				count := int64(1 + (client+round)%7/6)
				first := c.draw(1, 0, count)
				drawn[client] = append(drawn[client], first, first+count-1)
			}
		})
	}
	all.Wait()
	values := slices.Compact(slices.Sorted(slices.Values(slices.Concat(drawn...))))
	if values[0] != 1 || values[len(values)-1] != int64(len(values)) || len(values) <= clients*rounds {
		t.Errorf("%d distinct values from %d to %d", len(values), values[0], values[len(values)-1])
	}
}

func TestSequencesBeyondTheBoundGetNoBlock(t *testing.T) {
	t.Parallel()
	const sequences = maxSequenceBlocks + 3
	c := newSequenceCase(t, 1, sequences)
	for want := int64(1); want <= 3; want++ {
		for sequence := range sequences {
			if got := c.draw(1, sequence, 1); got != want {
				t.Fatalf("value %d of sequence %d, want %d", got, sequence, want)
			}
		}
	}
	ahead := slices.DeleteFunc(slices.Clone(c.nodes[1].Meta().Local().Sequences), func(q *metastore.SequenceState) bool { return q.Last == 3 })
	if len(ahead) != maxSequenceBlocks {
		t.Errorf("%d sequences have a block", len(ahead))
	}
}
