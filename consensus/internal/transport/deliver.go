package transport

import (
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
)

// Deliver passes messages to local replicas as if a peer had sent them, without any check.
func (t *Transport) Deliver(messages ...raftpb.Message) { t.messages(t.batchOf("", messages)) }

// Redeliver handles a message that Config.Hold has taken as if it had just arrived.
func (t *Transport) Redeliver(source string, m raftpb.Message) {
	if !t.halted.Load() {
		_ = t.pass(t.batchOf(source, []raftpb.Message{m})) // Config.Inspect has seen the error.
	}
}

func (t *Transport) batchOf(source string, messages []raftpb.Message) raftpb.MessageBatch {
	return raftpb.MessageBatch{Requests: messages, SourceAddress: source, DeploymentId: DeploymentID(t.book.cluster), BinVer: raftio.TransportBinVersion}
}

// pass checks a peer's messages, and passes them to dragonboat. An error is that of Config.Inspect.
func (t *Transport) pass(batch raftpb.MessageBatch) error {
	source := batch.SourceAddress
	if t.holds != nil { // This is first, because the other steps need a replica that runs.
		batch.Requests = without(batch.Requests, func(m *raftpb.Message) bool { return t.holds(source, m) })
	}
	t.registry.filter(&batch)
	for i := 0; i < len(batch.Requests) && t.inspect != nil; i++ {
		if err := t.inspect(&batch.Requests[i]); err != nil {
			t.Halt()
			return err
		}
	}
	if t.refuses != nil {
		batch.Requests = without(batch.Requests, func(m *raftpb.Message) bool { return m.Type == raftpb.Replicate && t.refuses(m) })
	}
	t.early.record(source, batch.Requests) // Buffer first, so that a replica which starts right now cannot miss them.
	t.messages(batch)
	return nil
}

// without is slices.DeleteFunc with a pointer to each message, which a copy would move to the heap.
func without(messages []raftpb.Message, drop func(*raftpb.Message) bool) []raftpb.Message {
	kept := messages[:0]
	for i := range messages {
		if !drop(&messages[i]) {
			kept = append(kept, messages[i])
		}
	}
	return kept
}
