package machine

import (
	"slices"

	"skein/internal/metastore"
	"skein/internal/metastore/definitions"
)

func init() {
	register(remote|periodic, func(s *State, _ *metastore.ReserveID) metastore.Answer {
		answer := s.Accepted(nil)
		answer.Preview = &metastore.Preview{ViewID: s.Counters.NextTable}
		s.Counters.NextTable++
		s.Write(recordCounters, 0, s.Counters)
		return answer
	})
}

// The bounds of the cached drafts. A transaction that loses its draft sends all its changes again.
const (
	maxDrafts = 64
	// maxDraftBytes bounds the JSON of the changes in all drafts.
	maxDraftBytes = 2 * metastore.MaxChangeBytes
	// maxDraftSteps is how many of its last steps a transaction can roll back to and keep its draft.
	maxDraftSteps = 16
	// maxDraftAge is for how many log entries a step lasts. It retains the records that those replace.
	maxDraftAge = 4096
)

// draftCache has the drafts of open transactions. It differs between replicas, so no command may read it.
type draftCache struct {
	open    []*openDraft // the least recently used first
	entries uint64       // counts the applied log entries
}

type openDraft struct {
	txn   string
	steps []draftStep // oldest first, and never empty
}

type draftStep struct {
	*definitions.Draft
	name  string
	bytes int    // of all changes up to here
	born  uint64 // see draftCache.entries
}

// ExtendDraft serves a request whose changes are unpacked and take some bytes. It gives the new step a name, which must be
// unique in the cluster. It changes nothing that is replicated.
func (s *State) ExtendDraft(r metastore.ExtendDraft, bytes int, name string) (metastore.DraftReply, error) {
	steps := s.drafts.take(r.Txn)
	steps = slices.Delete(steps, 1+slices.IndexFunc(steps, func(step draftStep) bool { return step.name == r.After }), len(steps))
	var from draftStep
	switch {
	case r.After == "":
		from.Draft = definitions.NewDraft(s.defs)
	case len(steps) == 0:
		return metastore.DraftReply{}, nil
	default:
		from = steps[len(steps)-1]
	}
	next, reply, err := from.Extend(r.Changes)
	if err != nil {
		s.drafts.put(r.Txn, steps)
	} else if next != nil {
		s.drafts.put(r.Txn, append(steps, draftStep{next, name, from.bytes + bytes, s.drafts.entries}))
		reply.Step = name
		if r.After == "" {
			reply.Touched = nil
		}
	}
	return reply, err
}

// take removes a transaction's draft, and returns its steps.
func (c *draftCache) take(txn string) (steps []draftStep) {
	if at := slices.IndexFunc(c.open, func(d *openDraft) bool { return d.txn == txn }); at >= 0 {
		steps = c.open[at].steps
		c.open = slices.Delete(c.open, at, at+1)
	}
	return steps
}

func (c *draftCache) put(txn string, steps []draftStep) {
	if len(steps) == 0 {
		return
	}
	c.open = append(c.open, &openDraft{txn, slices.Delete(steps, 0, max(len(steps)-maxDraftSteps, 0))})
	bytes := 0
	for i, d := range slices.Backward(c.open) {
		if bytes += d.steps[len(d.steps)-1].bytes; bytes > maxDraftBytes || len(c.open)-i > maxDrafts {
			c.open = slices.Delete(c.open, 0, i+1)
			return
		}
	}
}

// age counts a log entry, and drops the steps that are too old. Nothing else ends the draft of a transaction that has rolled back.
func (c *draftCache) age() {
	c.entries++
	c.open = slices.DeleteFunc(c.open, func(d *openDraft) bool {
		d.steps = slices.DeleteFunc(d.steps, func(step draftStep) bool { return c.entries-step.born > maxDraftAge })
		return len(d.steps) == 0
	})
}
