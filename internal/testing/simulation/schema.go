package simulation

import (
	"fmt"
	"strings"
	"time"
)

// The initial sizes of the tables. Small tables make transactions conflict.
const (
	accountCount = 6
	stockCount   = 6
	keyCount     = 3 // ids of parents and children, and codes of parents
)

// columns are those that the checks read, by table. A table named stock_N has the columns of stock.
var columns = map[string][]string{
	"scratch":  {"id"},
	"accounts": {"id", "balance"},
	"ledger":   {"id", "source", "target", "amount"},
	"edition":  {"n"},
	"prices":   {"n"},
	"stock":    {"id"},
	"parents":  {"id", "code"},
	"children": {"id", "parent"},
	"marks":    {"id"},
	"inbox":    {"id"},
}

// family returns the name under which columns lists a table.
func family(table string) string {
	name, _, _ := strings.Cut(table, "_")
	return name
}

// topic is a group of tables with an invariant, and the operations on them.
type topic struct {
	tables     []string
	create     func(*simulation) []string
	filler     operation // a short write, which pushes older outcomes out of memory
	rival      operation // a change of a definition, which a gateway in a partition misses
	partitions float64   // their share of the faults
	operations []operation
}

// layout chooses the tablets and replicas of a table. A tablet with one replica is unavailable while its worker is
// down.
func (s *simulation) layout() string {
	return fmt.Sprintf("WITH (tablets = %d, replicas = %d)", pick(s.scheduler, 1, 2, 2), pick(s.scheduler, 1, 1, 1, 2, 3, 3))
}

// createScratch makes a table that is truncated and dropped while transactions write it. As the
// oldest table, it has their primary. It keeps no history, so a drop hands over its commit records.
func (s *simulation) createScratch() string {
	return "CREATE TABLE IF NOT EXISTS scratch (id BIGINT PRIMARY KEY) " + strings.TrimSuffix(s.layout(), ")") + ", history_retention = 0)"
}

func createBank(s *simulation) []string {
	key := pick(s.scheduler, "", " PRIMARY KEY") // Without a key, a write that is applied twice shows.
	return []string{
		s.createScratch(),
		"CREATE TABLE ledger (id BIGINT" + key + ", source BIGINT, target BIGINT, amount BIGINT) PARTITION BY HASH (id) " + s.layout(),
		"CREATE TABLE accounts (id BIGINT PRIMARY KEY, balance BIGINT) " + s.layout(),
		"INSERT INTO accounts " + values(accountCount, func(i int) string { return fmt.Sprint(i, ", 0") }),
	}
}

func createShop(s *simulation) []string {
	return []string{
		"CREATE TABLE edition (id BIGINT PRIMARY KEY, n BIGINT) " + s.layout(),
		"INSERT INTO edition VALUES (1, 0)",
		"CREATE TABLE prices AS SELECT 0::BIGINT AS n",
		"CREATE TABLE stock (id BIGINT PRIMARY KEY) " + s.layout(),
		"INSERT INTO stock " + values(stockCount, func(i int) string { return fmt.Sprint(i) }),
	}
}

func createKeys(s *simulation) []string {
	return []string{
		"CREATE TABLE parents (id BIGINT PRIMARY KEY, code BIGINT UNIQUE) " + s.layout(),
		"CREATE TABLE children (id BIGINT PRIMARY KEY, parent BIGINT CONSTRAINT parent_0 REFERENCES parents" +
			pick(s.scheduler, "", " ON DELETE CASCADE") + ") " + s.layout(),
		"INSERT INTO parents VALUES (0, 0), (1, 1)",
	}
}

// createTables chooses the topics of the run and creates their tables. Most runs have one topic, because its
// transactions then conflict more often.
func (s *simulation) createTables() error {
	s.topics = topics
	if s.chance(0.9) {
		s.topics = []topic{pick(s.scheduler, soleTopics...)}
	}
	c := &session{sim: s, name: "setup", timeout: time.Minute}
	c.connect()
	defer c.close()
	for _, t := range s.topics {
		for _, statement := range t.create(s) {
			if err := c.exec(statement); err != nil {
				return fmt.Errorf("%s: %w", statement, err)
			}
		}
	}
	s.history.setUp = s.now()
	return nil
}
