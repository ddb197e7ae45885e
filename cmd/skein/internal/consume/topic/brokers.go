package topic

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// answerTimeout is the time after which a broker counts as unreachable.
	answerTimeout = 5 * time.Second
	// hedgeDelay is the time after which a request that any broker can answer also goes to the next one.
	hedgeDelay = 250 * time.Millisecond
	// pingInterval is the longest time for which a broker counts as reachable without a request.
	pingInterval = 10 * time.Second
	// recoveryInterval is the pause between requests to an unreachable broker.
	recoveryInterval = time.Second
)

// request builds a new request for each use, because the client changes what it sends.
type request func() kmsg.Request

// answer is the outcome of a request.
type answer struct {
	response kmsg.Response
	err      error
}

// broker is the connection to one address.
type broker struct {
	address string
	client  *kgo.Client
	// ctx ends when the broker is forgotten.
	ctx    context.Context
	cancel context.CancelFunc

	// brokers.mu guards these. failure is nil unless the broker is unreachable.
	asked   time.Time
	failure error
}

// brokers sends requests to single brokers, and knows which are unreachable. It is safe for concurrent use.
//
// Kafka's client sends many requests to any broker, and waits for all parts of others, so one silent broker delays them all.
// Here only the first request waits for such a broker. Later ones fail at once, until a retry in the background succeeds.
type brokers struct {
	config  Config
	seeds   []string
	running sync.WaitGroup

	mu        sync.Mutex
	byAddress map[string]*broker
}

func newBrokers(c Config) (*brokers, error) {
	all := &brokers{config: c, byAddress: map[string]*broker{}}
	for _, seed := range c.Brokers {
		all.seeds = append(all.seeds, withPort(seed))
	}
	if err := all.update(nil); err != nil {
		all.close()
		return nil, err
	}
	return all, nil
}

// withPort adds Kafka's default port to an address that has none.
func withPort(address string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(strings.Trim(address, "[]"), "9092")
}

// update makes the seeds and some advertised addresses the known brokers.
func (all *brokers) update(advertised []string) error {
	addresses := slices.Concat(all.seeds, advertised)
	all.mu.Lock()
	defer all.mu.Unlock()
	all.forgetExcept(addresses)
	for _, address := range addresses {
		if all.byAddress[address] != nil {
			continue
		}
		single := all.config
		single.Brokers = []string{address}
		client, err := single.client(kgo.RequestTimeoutOverhead(answerTimeout), kgo.RetryTimeout(retryTimeout))
		if err != nil {
			return err
		}
		b := &broker{address: address, client: client}
		b.ctx, b.cancel = context.WithCancel(context.Background())
		all.byAddress[address] = b
	}
	return nil
}

// forgetExcept needs mu.
func (all *brokers) forgetExcept(addresses []string) {
	for address, b := range all.byAddress {
		if !slices.Contains(addresses, address) {
			b.cancel()
			all.running.Go(b.client.Close)
			delete(all.byAddress, address)
		}
	}
}

func (all *brokers) close() {
	all.mu.Lock()
	all.forgetExcept(nil)
	all.mu.Unlock()
	all.running.Wait()
}

// failure returns why the broker at an address is unreachable, or nil.
func (all *brokers) failure(address string) error {
	all.mu.Lock()
	defer all.mu.Unlock()
	if b := all.byAddress[address]; b != nil {
		return b.failure
	}
	return nil
}

// addresses lists the brokers that pass a test, in random order.
func (all *brokers) addresses(test func(*broker) bool) (found []string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for address, b := range all.byAddress {
		if test(b) {
			found = append(found, address)
		}
	}
	rand.Shuffle(len(found), func(i, j int) { found[i], found[j] = found[j], found[i] })
	return found
}

// send starts a request. Its answer goes to a channel, which must have room for it.
func (all *brokers) send(address string, r request, answers chan<- answer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	switch b := all.byAddress[address]; {
	case b == nil:
		answers <- answer{err: fmt.Errorf("the broker at %s has left the cluster", address)}
	case b.failure != nil:
		answers <- answer{err: b.failure}
	default:
		b.asked = time.Now()
		all.running.Go(func() {
			a := b.exchange(r)
			if a.err != nil {
				all.fail(b, r, a.err)
			}
			answers <- a
		})
	}
}

func (b *broker) exchange(r request) answer {
	ctx, cancel := context.WithTimeout(b.ctx, answerTimeout)
	defer cancel()
	response, err := b.client.SeedBrokers()[0].RetriableRequest(ctx, r())
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return answer{err: fmt.Errorf("the broker at %s has not answered for %v", b.address, answerTimeout)}
	}
	if err != nil {
		return answer{err: fmt.Errorf("the broker at %s: %w", b.address, err)}
	}
	return answer{response: response}
}

// fail marks a broker as unreachable until it answers the request that has failed.
func (all *brokers) fail(b *broker, r request, err error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if b.failure == nil {
		b.failure = err
		all.running.Go(func() { all.awaitRecovery(b, r) })
	}
}

func (all *brokers) awaitRecovery(b *broker, r request) {
	for {
		err := b.exchange(r).err
		all.mu.Lock()
		b.failure = err
		all.mu.Unlock()
		if err == nil {
			return
		}
		select {
		case <-b.ctx.Done():
			return
		case <-time.After(recoveryInterval):
		}
	}
}

// ask returns the response of one broker.
func (all *brokers) ask(ctx context.Context, address string, r request) (kmsg.Response, error) {
	answers := make(chan answer, 1)
	all.send(address, r, answers)
	select {
	case a := <-answers:
		return a.response, a.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// askAny returns the first response of any broker. It fails if none is reachable.
func (all *brokers) askAny(ctx context.Context, r request) (_ kmsg.Response, err error) {
	unasked := all.addresses(func(*broker) bool { return true })
	answers := make(chan answer, len(unasked))
	for open := len(unasked); open > 0; {
		if len(unasked) > 0 {
			all.send(unasked[0], r, answers)
			unasked = unasked[1:]
		}
		select {
		case a := <-answers:
			if a.err == nil {
				return a.response, nil
			}
			err = a.err
			open--
		case <-time.After(hedgeDelay):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	if err == nil {
		err = kgo.ErrClientClosed
	}
	return nil, err
}

// ping finds out whether the brokers without a recent request are reachable.
func (all *brokers) ping(ctx context.Context) {
	idle := all.addresses(func(b *broker) bool { return time.Since(b.asked) > pingInterval })
	answers := make(chan answer, len(idle))
	for _, address := range idle {
		all.send(address, func() kmsg.Request { return metadataRequest() }, answers)
	}
	for range idle {
		select {
		case <-answers:
		case <-ctx.Done():
			return
		}
	}
}
