package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/bench/internal/figures"
	"skein/bench/internal/skeinproc"
	"skein/internal/testing/kafkatest"
)

// rig is the broker and the producer, which all measurements share.
type rig struct {
	options
	dir      string
	broker   *kafkatest.Broker
	producer *kgo.Client
	figures  figures.List
}

func (r *rig) start(ctx context.Context) (err error) {
	if r.dir, err = os.MkdirTemp("", "skein-consume-"); err != nil {
		return err
	}
	if r.broker, err = kafkatest.Start(ctx, kafkatest.Jars(r.jars), r.dir); err != nil {
		return err
	}
	// The file is not compressed either.
	r.producer, err = kgo.NewClient(kgo.SeedBrokers(r.broker.Address), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(200_000))
	return err
}

func (r *rig) close() error {
	if r.producer != nil {
		r.producer.Close()
	}
	if r.broker != nil {
		r.broker.Kill()
	}
	return os.RemoveAll(r.dir)
}

// createTopic creates a topic with the first events.
func (r *rig) createTopic(ctx context.Context, topic string, rows int) error {
	if _, err := kadm.NewClient(r.producer).CreateTopic(ctx, int32(r.partitions), 1, nil, topic); err != nil {
		return fmt.Errorf("creating the topic %s: %w", topic, err)
	}
	sent := kgo.AbortingFirstErrPromise(r.producer)
	r.produce(ctx, topic, 0, rows, sent)
	return errors.Join(sent.Err(), ctx.Err())
}

// produce sends the events with the ids in [from, to), and does not wait for the broker's answer.
func (r *rig) produce(ctx context.Context, topic string, from, to int, sent *kgo.FirstErrPromise) {
	for id := from; id < to && ctx.Err() == nil; id++ {
		r.producer.Produce(ctx, &kgo.Record{Topic: topic, Partition: int32(id % r.partitions), Value: event(id, r.partitions)}, sent.Promise())
	}
}

// withServer runs a measurement on a new server with an empty table, so that it pays for no merges of an earlier one.
func (r *rig) withServer(ctx context.Context, measure func(*server) error) (err error) {
	data, err := os.MkdirTemp(r.dir, "skein-")
	if err != nil {
		return err
	}
	process, err := skeinproc.Start(ctx, r.skein, data, "--log-level", "warn")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, process.Stop(), os.RemoveAll(data)) }()
	client, err := skeinproc.Dial(process.Address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	if err := client.Exec(ctx, createEvents); err != nil {
		return err
	}
	return measure(&server{process, client})
}
