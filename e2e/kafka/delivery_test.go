package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

// The records that must not arrive have negative ids.

func TestAbortedTransactions(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, 1)
	p.begin(-10, 0)(kgo.TryAbort)
	p.begin(0, 10)(kgo.TryCommit)
	p.awaitEnd(22) // The broker writes a transaction's marker after it has answered.
	endAborted, endCommitted := p.begin(-20, -10), p.begin(10, 20)
	p.produce(20, 30)
	consumer := p.consume()
	p.awaitIDs(10) // The open transactions hold back all later records.
	harness.Until(t, p.db, "SELECT end_offset - next_offset FROM skein_offsets_"+p.name, "30")

	endAborted(kgo.TryAbort)
	consumer.Stop()
	p.consume()
	endCommitted(kgo.TryCommit)
	p.begin(-30, -20)(kgo.TryAbort)
	const records, markers = 60, 5
	p.awaitOffsets(records + markers)
	p.awaitIDs(30)
	harness.ExpectRows(t, p.db, "SELECT count(*) FROM "+p.name+"_rejects", "0")
}

func TestBrokerKill(t *testing.T) {
	p := newPipeline(t, 4)
	first, second := p.consume(), p.consume()
	p.produce(0, 100)
	p.awaitIDs(100)
	p.produce(100, 100_000)
	broker.Kill()
	harness.NoError(t, broker.Restart(t.Context()))
	p.awaitPartitions()
	p.produce(100_000, 101_000)
	p.awaitOffsets(101_000)
	first.Stop()
	second.Stop()
	p.awaitIDs(101_000)
}

func TestPartitionsOfAKilledConsumerMove(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, 2)
	killed := p.consume("--session-timeout", "6s")
	p.produce(0, 100)
	p.awaitIDs(100)
	p.consume().AwaitLog("consuming partitions")
	p.produce(100, 50_000)
	killed.Kill()
	p.produce(50_000, 51_000)
	p.awaitOffsets(51_000)
	p.awaitIDs(51_000)
}

func TestAddedPartitions(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, 1)
	p.consume()
	p.produce(0, 10)
	p.awaitIDs(10)
	p.partitions = 3
	added, err := p.admin.UpdatePartitions(harness.Context(t), p.partitions, p.name)
	harness.NoError(t, err)
	harness.NoError(t, added.Error())
	p.awaitPartitions()
	p.produce(10, 100)
	p.awaitIDs(100)
}

func TestCompressedBatches(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, 1)
	for i, codec := range []kgo.CompressionCodec{kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		p.produce(i*1000, (i+1)*1000, kgo.ProducerBatchCompression(codec))
	}
	p.consume()
	p.awaitIDs(4000)
}

func TestDeletedRecords(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, 1)
	deleteBefore := func(offset int64) {
		var offsets kadm.Offsets
		offsets.AddOffset(p.name, 0, offset, -1)
		deleted, err := p.admin.DeleteRecords(harness.Context(t), offsets)
		harness.NoError(t, err)
		harness.NoError(t, deleted.Error())
	}
	for _, stored := range []int{10, 20} { // Deleting exactly the stored records loses nothing.
		p.produce(stored-10, stored)
		consumer := p.consume()
		p.awaitIDs(stored)
		consumer.Stop()
		deleteBefore(int64(stored))
	}

	p.produce(-1, 0)
	p.produce(20, 30)
	deleteBefore(21)
	p.consume().AwaitRefusal("retention", "--seek")
	p.awaitIDs(20)
	p.seek("stored")
	p.consume()
	p.awaitIDs(30)
}

func TestRecreatedTopic(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, 2)
	running := p.consume()
	p.produce(0, 10)
	p.awaitIDs(10)
	_, err := p.admin.DeleteTopic(harness.Context(t), p.name)
	harness.NoError(t, err)
	p.create()
	p.produce(10, 100) // The stored offsets exist in the new topic too.

	running.AwaitRefusal(p.name)
	p.consume().AwaitRefusal(p.name, "--seek")
	p.awaitIDs(10)
	p.seek("earliest")
	p.consume()
	p.awaitIDs(100)
}
