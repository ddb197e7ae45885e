package backend

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/internal/proto/peercall"
)

const (
	callTimeout = peercall.Timeout + time.Second
	listenPause = 100 * time.Millisecond
	// maxAnswering bounds the questions that a gateway answers at a time.
	maxAnswering = 64
)

// peers exchanges questions and reports with the other gateways.
type peers struct {
	cluster *cluster.Client
	id      string
	log     *slog.Logger
}

func (p peers) available() bool {
	return !p.cluster.Alone()
}

func (p peers) call(ctx context.Context, worker []string, r peercall.Request) (reply peercall.Reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	r.Gateway = p.id
	err = p.cluster.MetaAt(ctx, worker, r, &reply)
	return reply, err
}

// ask returns the reports of the other gateways. partial says that one may be missing.
func (p peers) ask(ctx context.Context, q question) (reports []report, partial bool, _ error) {
	body, err := json.Marshal(q)
	if err != nil || !p.available() {
		return nil, false, err
	}
	var mu sync.Mutex
	var calls sync.WaitGroup
	var silent []string
	answers := map[string]json.RawMessage{}
	for _, worker := range p.cluster.Responsive() {
		calls.Go(func() {
			reply, err := p.call(ctx, []string{worker}, peercall.Request{Ask: body})
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(answers, reply.Answers)
			partial, silent = partial || err != nil, append(silent, reply.Silent...)
		})
	}
	calls.Wait()
	for _, answer := range answers {
		var r report
		if err := json.Unmarshal(answer, &r); err != nil {
			return nil, false, fmt.Errorf("decoding the report of another gateway: %w", err)
		}
		reports = append(reports, r)
	}
	// A gateway that has just moved to another worker is silent at the former one.
	return reports, partial || slices.ContainsFunc(silent, func(gateway string) bool { return answers[gateway] == nil }), context.Cause(ctx)
}

// listen answers questions until ctx ends. It stays with one worker for as long as that answers.
func (p peers) listen(ctx context.Context, answer func(context.Context, question) report) {
	var answering errgroup.Group
	answering.SetLimit(maxAnswering)
	for turn := uint32(0); ctx.Err() == nil && !p.cluster.Alone(); turn++ {
		for worker := p.cluster.InTurn(turn); p.available(); {
			reply, err := p.call(ctx, worker, peercall.Request{})
			if err != nil {
				break
			}
			for _, m := range reply.Questions {
				answering.Go(func() error {
					if err := p.reply(ctx, worker, m, answer); err != nil && ctx.Err() == nil {
						p.log.Warn("a question of another gateway could not be answered", "err", err)
					}
					return nil
				})
			}
		}
		retry.Sleep(ctx, listenPause)
	}
	_ = answering.Wait()
}

func (p peers) reply(ctx context.Context, worker []string, m peercall.Message, answer func(context.Context, question) report) (err error) {
	var q question
	if err := json.Unmarshal(m.Body, &q); err != nil {
		return err
	}
	m.Body, err = json.Marshal(answer(ctx, q))
	if err == nil {
		_, err = p.call(ctx, worker, peercall.Request{Answer: &m})
	}
	return err
}
