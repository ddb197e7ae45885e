package topic

import (
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// maxFetches bounds the responses that are in flight or wait for a poll, however many brokers there are.
	maxFetches = 4
	// fetchBytes bounds a compressed response. A larger record batch still arrives, alone.
	fetchBytes          = 4 << 20
	minFetchBytes       = 16 << 10
	partitionFetchBytes = 1 << 20
	// budgetBytes bounds what is decompressed between two polls. The last record batch may exceed it.
	budgetBytes = 64 << 20
	// maxInflatedBytes bounds a record batch after decompression. Any record of it fits into a message to Skein.
	maxInflatedBytes = 128 << 20
	// fetchedOverhead is about the size of a kgo.Record.
	fetchedOverhead = 176
)

// errOverBudget makes the client keep a partition's records so far, and fetch the others again.
var errOverBudget = errors.New("the fetched records have used up their memory")

// budget bounds the memory of fetched records. It is the decompressor and a hook of one client.
type budget struct {
	decompressor kgo.Decompressor
	mu           sync.Mutex
	used         int
	fetchBytes   int32
}

func newBudget(c Config) (*budget, error) {
	// Only a client makes a decompressor with a limit. This one never connects.
	client, err := c.client(kgo.MaxDecompressBatchBytes(maxInflatedBytes))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return &budget{decompressor: client.OptValue(kgo.WithDecompressor).(kgo.Decompressor), fetchBytes: fetchBytes}, nil
}

// options configures a client that fetches from at most some number of brokers.
func (b *budget) options(brokers int) []kgo.Opt {
	wait := 500 * time.Millisecond
	if brokers > maxFetches { // A broker without records delays the others.
		wait = 20 * time.Millisecond
	}
	return []kgo.Opt{kgo.WithDecompressor(b), kgo.WithHooks(b), kgo.MaxConcurrentFetches(maxFetches),
		kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxPartitionBytes(partitionFetchBytes), kgo.FetchMaxWait(wait)}
}

// Decompress takes one record batch at a time, because the size is known only afterwards.
func (b *budget) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used >= budgetBytes {
		return nil, errOverBudget
	}
	out, err := b.decompressor.Decompress(src, codec)
	b.used += cap(out)
	return out, err
}

func (b *budget) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used += m.NumRecords * fetchedOverhead
}

// renew follows a poll. It adapts the size of fetches to the compression ratio, so that few bytes are fetched twice.
func (b *budget) renew(client *kgo.Client) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used >= budgetBytes {
		b.fetchBytes = max(b.fetchBytes/2, minFetchBytes)
	} else if b.used < budgetBytes/(2*maxFetches) {
		b.fetchBytes = min(b.fetchBytes+b.fetchBytes/8, fetchBytes)
	}
	b.used = 0
	client.UpdateFetchMaxBytes(b.fetchBytes, partitionFetchBytes)
}
