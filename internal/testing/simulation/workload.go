package simulation

import (
	"errors"
	"slices"
	"time"
)

const clientCount = 4

// operation is something that a client does. Its weight is its share among the operations of a topic.
type operation struct {
	name   string
	weight int
	run    func(*session, topic) error
}

var (
	selectAll  = operation{"select", 2, readStatement}
	selectStar = operation{"select star", 1, readAllColumns}
	backup     = operation{"backup", 1, backUp}
	// common are the operations of every topic.
	common = []operation{
		selectAll, selectStar, backup, {"read transaction", 1, readTransaction}, {"read past", 1, readHistorical},
		{"alter", 1, alter}, {"split", 1, split}, {"merge", 1, merge}, {"move", 1, move},
	}

	bank = topic{
		tables: []string{"ledger", "accounts"}, create: createBank, filler: operation{"note", 0, note},
		rival: operation{"alter", 0, alter}, partitions: 0.1,
		operations: []operation{
			{"transfer", 10, transfer}, {"locking transfer", 3, lockingTransfer}, {"note", 3, note},
			{"short transfer", 6, shortTransfer}, {"read by keys", 4, readByKeys}, {"clear scratch", 2, clearScratch}, {"migrate", 2, migrate},
		},
	}
	coldBank = topic{
		tables: bank.tables, create: createColdBank, filler: bank.filler, rival: bank.rival, partitions: bank.partitions,
		operations: append([]operation{{"vacuum", 20, vacuum}, {"switch cooling", 4, switchCooling}, {"move", 5, move}, {"split", 3, split}}, bank.operations...),
	}
	shop = topic{
		tables: []string{"edition", "prices", "stock"}, create: createShop, filler: operation{"move stock", 0, moveStock},
		rival: operation{"new edition", 0, newEdition}, partitions: 0.1,
		operations: []operation{{"new edition", 5, newEdition}, {"move stock", 4, moveStock}, {"migrate", 2, migrate}},
	}
	keys = topic{
		tables: []string{"parents", "children"}, create: createKeys, filler: operation{"change keys", 0, changeKeys},
		rival: operation{"migrate keys", 0, migrateKeys}, partitions: 0.1,
		operations: []operation{{"change keys", 16, changeKeys}, {"rename constraint", 1, renameConstraint}, {"migrate keys", 2, migrateKeys}},
	}
	inbox = topic{
		tables: []string{"inbox"}, create: createInbox, filler: operation{"post", 0, postRow},
		rival: operation{"retire inbox", 0, retireInbox}, partitions: 0.7,
		operations: []operation{{"post", 16, postRow}, {"retire inbox", 4, retireInbox}},
	}
	marks = topic{
		tables: []string{"marks"}, create: createMarks, filler: operation{"mark", 0, mark},
		rival: operation{"watch mark", 0, watchMark}, partitions: 0.1,
		operations: []operation{{"watch mark", 16, watchMark}},
	}
	topics = []topic{bank, shop, keys, inbox, marks}
	// soleTopics are the choices of a run with one topic.
	soleTopics = []topic{bank, bank, bank, coldBank, coldBank, shop, shop, keys, keys, inbox, inbox, marks, marks}
)

// runClients returns when all clients have ended, including those that faults have started.
func (s *simulation) runClients() {
	for range clientCount {
		// A client with a short timeout cancels statements, and continues while a worker is unreachable.
		timeout := pick(s.scheduler, 300*time.Millisecond, 300*time.Millisecond, time.Second, 40*time.Second)
		s.startClient(0, timeout, s.knobs.Operations, s.chooseOperation)
	}
	s.clients.Wait()
}

// startClient starts a client that waits, and then does some operations.
func (s *simulation) startClient(wait, timeout time.Duration, operations int, choose func(topic) operation) {
	c := s.newSession(nil, timeout)
	s.clients.Go(func() { c.work(wait, operations, choose) })
}

// work waits, does some operations, and closes the session.
func (c *session) work(wait time.Duration, operations int, choose func(topic) operation) {
	s := c.sim
	defer c.close()
	for range operations {
		time.Sleep(wait)
		wait = s.between(0, 20*s.knobs.Latency)
		t := pick(s.scheduler, s.topics...)
		op := choose(t)
		c.connect()
		c.warned = false
		if err := op.run(c, t); !errors.Is(err, errNotApplicable) {
			s.result.Counts[op.name+": "+string(outcomeOf(err))]++
		}
	}
}

func (s *simulation) startReader(wait time.Duration) {
	s.startClient(wait, time.Second, 1, func(topic) operation { return pick(s.scheduler, selectAll, selectAll, selectStar, backup, backup) })
}

// errNotApplicable is returned by an operation that has found nothing to work on.
var errNotApplicable = errors.New("not applicable")

func (s *simulation) chooseOperation(t topic) operation {
	var weighted []operation
	for _, op := range slices.Concat(t.operations, common) {
		for range op.weight {
			weighted = append(weighted, op)
		}
	}
	return pick(s.scheduler, weighted...)
}
