// Package peercall lets a gateway ask the other gateways a question, although gateways have no connections to each
// other. Each gateway listens at one worker, and an asker sends its question to all workers. Nothing is stored.
package peercall

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"skein/internal/base/strictjson"
	"skein/sqlstate"
)

// Call is the wire name of a Request.
const Call = "call_gateways"

const (
	// Timeout bounds a worker's wait for questions or answers.
	Timeout = 3 * time.Second
	// maxAsking bounds the questions that wait for answers at a worker.
	maxAsking = 1024
)

// Request asks or answers a question. With neither, it is a long poll for questions.
type Request struct {
	Gateway string          `json:"gateway"` // the sender
	Ask     json.RawMessage `json:"ask,omitempty"`
	Answer  *Message        `json:"answer,omitempty"`
}

func (Request) Command() string { return Call }

// Message is a question, or the answer to the question with the same ID.
type Message struct {
	ID   uint64          `json:"id"`
	Body json.RawMessage `json:"body"`
}

// Reply answers a Request.
type Reply struct {
	Questions []Message                  `json:"questions,omitempty"`
	Answers   map[string]json.RawMessage `json:"answers,omitempty"` // by gateway
	Silent    []string                   `json:"silent,omitempty"`  // the gateways that have not answered in time
}

// Hub is a worker's part. It is safe for concurrent use.
type Hub struct {
	mu        sync.Mutex
	last      uint64
	listeners map[string]time.Time // when each gateway counts as gone
	asking    map[uint64]*question
	asked     chan struct{} // is closed and replaced for each question
}

type question struct {
	body     json.RawMessage
	awaited  map[string]bool // by gateway; true once it has the question
	answers  map[string]json.RawMessage
	complete chan struct{}
}

// NewHub returns a Hub. Its ids start at the time, so that an answer from before a restart matches no question.
func NewHub() *Hub {
	return &Hub{
		last:      uint64(time.Now().UnixNano()),
		listeners: map[string]time.Time{}, asking: map[uint64]*question{}, asked: make(chan struct{}),
	}
}

// Serve takes an encoded Request, and returns an encoded Reply.
func (h *Hub) Serve(ctx context.Context, body []byte) (_ []byte, err error) {
	var r Request
	if err := strictjson.Unmarshal(body, &r); err != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "malformed call between gateways: %w", err)
	}
	var reply Reply
	switch {
	case r.Ask != nil:
		reply, err = h.ask(ctx, r.Gateway, r.Ask)
	case r.Answer != nil:
		h.answer(r.Gateway, *r.Answer)
	default:
		reply.Questions, err = h.listen(ctx, r.Gateway)
	}
	if err != nil {
		return nil, fmt.Errorf("relaying a call between gateways: %w", err)
	}
	return json.Marshal(reply)
}

// await releases mu until an event, and reports whether that came before the deadline and the end of ctx.
func (h *Hub) await(ctx context.Context, event <-chan struct{}, deadline time.Time) bool {
	h.mu.Unlock()
	defer h.mu.Lock()
	select {
	case <-event:
		return true
	case <-time.After(time.Until(deadline)):
	case <-ctx.Done():
	}
	return false
}

func (h *Hub) forgetGone() {
	maps.DeleteFunc(h.listeners, func(_ string, gone time.Time) bool { return time.Now().After(gone) })
}

func (h *Hub) ask(ctx context.Context, from string, body json.RawMessage) (Reply, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.forgetGone()
	q := &question{body: body, awaited: map[string]bool{}, answers: map[string]json.RawMessage{}, complete: make(chan struct{})}
	for gateway := range h.listeners {
		q.awaited[gateway] = false
	}
	if delete(q.awaited, from); len(q.awaited) == 0 {
		return Reply{}, nil
	}
	if len(h.asking) >= maxAsking {
		return Reply{}, sqlstate.New(sqlstate.TooManyRequests, "%d statements are already waiting for other gateways", maxAsking).WithHint("Retry later.")
	}
	h.last++
	h.asking[h.last] = q
	defer delete(h.asking, h.last)
	close(h.asked)
	h.asked = make(chan struct{})
	h.await(ctx, q.complete, time.Now().Add(Timeout))
	return Reply{Answers: q.answers, Silent: slices.Sorted(maps.Keys(q.awaited))}, context.Cause(ctx)
}

func (h *Hub) answer(gateway string, m Message) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if q := h.asking[m.ID]; q != nil && q.awaited[gateway] {
		q.answers[gateway] = m.Body
		if delete(q.awaited, gateway); len(q.awaited) == 0 {
			close(q.complete)
		}
	}
}

func (h *Hub) listen(ctx context.Context, gateway string) (questions []Message, _ error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.forgetGone()
	deadline := time.Now().Add(Timeout)
	h.listeners[gateway] = deadline.Add(Timeout)
	for {
		for id, q := range h.asking {
			if sent, awaited := q.awaited[gateway]; awaited && !sent {
				q.awaited[gateway], questions = true, append(questions, Message{id, q.body})
			}
		}
		if len(questions) > 0 || !h.await(ctx, h.asked, deadline) {
			break
		}
	}
	if ctx.Err() != nil {
		delete(h.listeners, gateway)
	}
	return questions, context.Cause(ctx)
}
