package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	costGoal        = 1.5
	optionalColumns = 14
)

// workload is a topic, and a way to consume it.
type workload struct {
	topic string
	flags []string
}

// costRows returns the number of records in each workload.
func (o *options) costRows() int { return max(o.rows/40, 1000) }

// measureCosts compares the server's CPU time for pairs of workloads.
func (r *rig) measureCosts(ctx context.Context) error {
	rows := r.costRows()
	err := errors.Join(r.createWideTopic(ctx, "full", rows, 0, 0), r.createWideTopic(ctx, "sparse", rows, 0.5, 0), r.createWideTopic(ctx, "repeated", rows, 0, 0.01))
	if err != nil {
		return err
	}
	upsert, versioned := []string{"--upsert"}, []string{"--upsert", "--version-by", "time"}
	for _, c := range []struct {
		name       string
		with, base workload
		hasGoal    bool
	}{
		{"appends that omit half of the columns with defaults, against full ones", workload{"sparse", nil}, workload{"full", nil}, true},
		{"upserts that omit half of the columns with defaults, against full ones", workload{"sparse", upsert}, workload{"full", upsert}, true},
		{"upserts with 1 % repeated keys, against none", workload{"repeated", upsert}, workload{"full", upsert}, true},
		{"upserts with versions, against none", workload{"full", versioned}, workload{"full", upsert}, false},
	} {
		var ratios []float64
		for range r.rounds {
			with, withErr := r.costOf(ctx, c.with, rows)
			base, baseErr := r.costOf(ctx, c.base, rows)
			if err := errors.Join(withErr, baseErr); err != nil {
				return err
			}
			ratios = append(ratios, with/base)
		}
		if c.hasGoal {
			r.figures.AddWithGoal(median(ratios), costGoal, "CPU of %s", c.name)
		} else {
			r.figures.Add(median(ratios), "CPU of %s", c.name)
		}
	}
	return nil
}

// createWideTopic creates a topic whose records omit a share of their optional fields, and of which a share has an earlier key.
func (r *rig) createWideTopic(ctx context.Context, topic string, rows int, omitted, repeated float64) error {
	if _, err := kadm.NewClient(r.producer).CreateTopic(ctx, int32(r.partitions), 1, nil, topic); err != nil {
		return fmt.Errorf("creating the topic %s: %w", topic, err)
	}
	sent, random := kgo.AbortingFirstErrPromise(r.producer), rand.New(rand.NewPCG(1, 2))
	for id := range rows {
		if random.Float64() < repeated {
			id -= random.IntN(min(id, 1000) + 1)
		}
		value := fmt.Appendf(nil, `{"id":%d`, id)
		for column := range optionalColumns {
			if random.Float64() >= omitted {
				value = fmt.Appendf(value, `,"c%d":%d`, column, random.IntN(1000))
			}
		}
		r.producer.Produce(ctx, &kgo.Record{Topic: topic, Partition: int32(id % r.partitions), Value: append(value, '}')}, sent.Promise())
	}
	return sent.Err()
}

// costOf returns the seconds of CPU time in which a new server stores all records of a workload.
func (r *rig) costOf(ctx context.Context, w workload, rows int) (seconds float64, _ error) {
	columns := []string{"id int PRIMARY KEY"}
	for column := range optionalColumns {
		columns = append(columns, fmt.Sprintf("c%d int DEFAULT 0", column))
	}
	err := r.withServer(ctx, func(s *server) error {
		if err := s.Exec(ctx, "DROP TABLE events; CREATE TABLE events ("+strings.Join(columns, ", ")+")"); err != nil {
			return err
		}
		if out, err := r.consumer(ctx, s, w.topic, "--seek", "earliest").CombinedOutput(); err != nil {
			return fmt.Errorf("skein consume --seek: %w\n%s", err, out)
		}
		before := s.ProcessorTime()
		_, err := r.whileConsuming(ctx, s, w.topic, func(ctx context.Context) error {
			return s.await(ctx, "SELECT sum(next_offset - rejected) FROM skein_offsets_events", func(n int) bool { return n == rows })
		}, w.flags...)
		seconds = (s.ProcessorTime() - before).Seconds()
		return err
	})
	return seconds, err
}
