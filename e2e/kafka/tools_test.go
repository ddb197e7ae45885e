package kafka

import (
	"context"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestConsumerGroupsTool(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, 2)
	tool := func(ctx context.Context, args ...string) (string, error) {
		out, err := jars.RunTool(ctx, "kafka-consumer-groups.sh", append(args, "--bootstrap-server", broker.Address, "--group", "skein.public."+p.name)...)
		return strings.Join(strings.Fields(out), " "), err
	}
	// The columns are the current offset, the end offset, the lag and the start of the member's id.
	awaitColumns := func(columns string) {
		t.Helper()
		harness.Eventually(t, "describing the group", func(ctx context.Context) error {
			out, err := tool(ctx, "--describe")
			if err != nil {
				return err
			}
			return harness.ContainsAll(out, p.name+" 0 "+columns, p.name+" 1 "+columns)
		})
	}
	consumer := p.consume()
	p.produce(0, 20)
	p.awaitIDs(20)
	awaitColumns("10 10 0 skein")
	consumer.Stop()
	p.produce(20, 34)
	awaitColumns("10 17 7 -")

	// The offsets in Kafka are only a report, so resetting them repeats no record.
	out, err := tool(harness.Context(t), "--reset-offsets", "--to-offset", "3", "--all-topics", "--execute")
	harness.NoError(t, err)
	harness.NoError(t, harness.ContainsAll(out, p.name+" 0 3"))
	p.consume()
	p.awaitIDs(34)
	awaitColumns("17 17 0 skein")
}
