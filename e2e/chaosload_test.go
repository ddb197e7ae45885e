package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/linear"
	"skein/sqlstate"
)

const (
	chaosGateways, chaosClients = 2, 6
	// chaosKeys is how many keys each half of a table has: the first keys of groups
	// are below it, the second ones above, in another tablet.
	chaosKeys = 1 << 20
	// chaosOpen is how many groups clients use at a time, which makes them meet.
	chaosOpen = 6
	// A group is not used any more after so many operations, or so many that nobody
	// knows the outcome of, which would make it hard to check.
	chaosOperations, chaosUnknown = 100, 6
	// chaosTimeout is how long a client waits for an answer.
	chaosTimeout = 5 * time.Second
)

// chaosTables hold the groups in turn. One has its only replicas on nodes that come
// and go.
var chaosTables = []struct{ name, with string }{
	{"thrice", "replicas = 3"},
	{"once", "replicas = 1"},
	{"three", "replicas = 3"},
}

// chaosLoad is clients that change and read the groups of keys of some tables, as a
// history records.
type chaosLoad struct {
	fleet  *harness.Cluster
	record *linear.Recorder
	over   atomic.Bool
	all    sync.WaitGroup
	// readBack counts the changes that were read at once through the other gateway.
	readBack atomic.Int64

	mu     sync.Mutex
	open   []int // groups in use
	groups int   // above all that were used
	states map[string]int
	wrong  error // an answer that no correct store gives
}

func newChaosLoad(f *harness.Cluster) *chaosLoad {
	return &chaosLoad{fleet: f, record: linear.NewRecorder(), states: map[string]int{}}
}

// start runs a client whose choices follow from a seed. It uses any gateway for any group,
// and reads the group through the other gateway as soon as a change is acknowledged.
func (l *chaosLoad) start(id int, seed uint64) {
	random, gateways := rand.New(rand.NewPCG(seed, uint64(id)+1)), dialAny(l.fleet, 0).clients
	l.all.Go(func() {
		for n := 0; !l.over.Load(); n++ {
			in := l.next(id, random)
			in.Text = fmt.Sprintf("%d.%d ", id, n)
			gateway := random.IntN(chaosGateways)
			if l.run(id, gateways[gateway], in) && in.Kind != linear.Read {
				read := linear.Input{Kind: linear.Read, Group: in.Group, On: [linear.Keys]bool{true, true}}
				if l.run(id, gateways[(gateway+1)%chaosGateways], read) {
					l.readBack.Add(1)
				}
			}
		}
	})
}

// run runs and records an operation. It reports whether the client knows the result.
func (l *chaosLoad) run(id int, c *client.Client, in linear.Input) bool {
	began := l.record.Now()
	out, happened := l.do(c, in)
	if happened {
		l.record.Add(id, in, out, began, l.record.Now())
	}
	return happened && !out.Unknown
}

func (l *chaosLoad) stop() {
	l.over.Store(true)
	l.all.Wait()
}

// next chooses an operation on a group in use. Only two clients use the table with one
// replica. The others go on working while its worker is away.
func (l *chaosLoad) next(id int, random *rand.Rand) linear.Input {
	kinds := []linear.Kind{
		linear.Insert, linear.Upsert, linear.Upsert, linear.Append, linear.Append, linear.Delete, linear.Read, linear.Read,
	}
	in := linear.Input{Kind: kinds[random.IntN(len(kinds))]}
	switch n := random.IntN(2 * linear.Keys); n {
	case 0, 1:
		in.On[n] = true
	default:
		in.On = [linear.Keys]bool{true, true}
	}
	at := random.IntN(chaosOpen)
	for id >= 2 && chaosTable(at) == "once" {
		at = random.IntN(chaosOpen)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.open) < chaosOpen {
		l.open = append(l.open, l.groups)
		l.groups++
	}
	if all, unknown := l.record.Size(l.open[at]); all >= chaosOperations || unknown >= chaosUnknown {
		l.open[at] += chaosOpen // the next group of the same table
		l.groups = max(l.groups, l.open[at]+1)
	}
	in.Group = l.open[at]
	return in
}

func chaosTable(group int) string { return chaosTables[group%len(chaosTables)].name }

// chaosKey is a key of a group. Those of groups that follow each other lie far
// apart, so that all tablets have some.
func chaosKey(group, i int) int {
	const odd = 618_033
	return i*chaosKeys + group*odd%chaosKeys
}

// chaosStatement is the SQL of an operation.
func chaosStatement(in linear.Input) string {
	table := chaosTable(in.Group)
	var keys, rows []string
	for i, on := range in.On {
		if on {
			key := strconv.Itoa(chaosKey(in.Group, i))
			keys = append(keys, key)
			rows = append(rows, fmt.Sprintf("(%s, '%s')", key, in.Text))
		}
	}
	returning := "" // one key is known by the count
	if len(keys) > 1 {
		returning = " RETURNING k, v"
	}
	switch in.Kind {
	case linear.Insert:
		return fmt.Sprintf("INSERT INTO %s VALUES %s", table, strings.Join(rows, ", "))
	case linear.Upsert:
		return fmt.Sprintf("INSERT INTO %s VALUES %s ON CONFLICT (k) DO UPDATE SET v = excluded.v", table, strings.Join(rows, ", "))
	case linear.Append:
		return fmt.Sprintf("UPDATE %s SET v = v || '%s' WHERE k IN (%s)%s", table, in.Text, strings.Join(keys, ", "), returning)
	case linear.Delete:
		return fmt.Sprintf("DELETE FROM %s WHERE k IN (%s)%s", table, strings.Join(keys, ", "), returning)
	}
	return fmt.Sprintf("SELECT k, v FROM %s WHERE k IN (%s)", table, strings.Join(keys, ", "))
}

// do runs an operation. It answers false if nothing has happened.
func (l *chaosLoad) do(c *client.Client, in linear.Input) (out linear.Output, happened bool) {
	ctx, cancel := context.WithTimeout(context.Background(), chaosTimeout)
	defer cancel()
	var err error
	switch changes := in.Kind == linear.Append || in.Kind == linear.Delete; {
	case in.Kind == linear.Read:
		out.Read, err = l.read(ctx, c, in)
	case changes && in.On == [linear.Keys]bool{true, true}:
		var changed linear.Values
		changed, err = l.read(ctx, c, in)
		for i, value := range changed {
			out.Changed[i] = value != ""
		}
	default:
		var n int64
		if n, err = c.Exec(ctx, chaosStatement(in)); changes && n > 0 {
			out.Changed = in.On
		}
	}
	if err == nil {
		return out, true
	}
	state := harness.SQLState(err)
	l.mu.Lock()
	l.states[string(in.Kind)+" "+state]++
	l.mu.Unlock()
	switch {
	case errors.As(err, new(harness.ReadError)) && in.Kind != linear.Read: // it was run before
		return linear.Output{Unknown: true}, true
	case in.Kind == linear.Insert && state == string(sqlstate.UniqueViolation):
		return linear.Output{Exists: true}, true
	case strings.Contains(err.Error(), "connect: connection refused"): // it was not sent
		pauseFor(ctx, 10*time.Millisecond)
		return out, false
	case state == "":
		pauseFor(ctx, 10*time.Millisecond)
		return linear.Output{Unknown: true}, true
	case state == string(sqlstate.UnknownTxnOutcome):
		return linear.Output{Unknown: true}, true
	}
	pauseFor(ctx, 10*time.Millisecond)
	return out, false // every other state says that nothing has changed
}

// pauseFor keeps a client from asking again and again what cannot be answered.
func pauseFor(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// read runs a statement that answers keys and values.
func (l *chaosLoad) read(ctx context.Context, c *client.Client, in linear.Input) (found linear.Values, err error) {
	rows, err := harness.Query(ctx, c, chaosStatement(in))
	if err != nil {
		return found, err
	}
	for _, row := range rows {
		key, value, _ := strings.Cut(row, ",")
		known := false
		for i, on := range in.On {
			if on && key == strconv.Itoa(chaosKey(in.Group, i)) && found[i] == "" {
				found[i], known = value, true
			}
		}
		if !known {
			l.fail(fmt.Errorf("%s answers %q", chaosStatement(in), rows))
		}
	}
	return found, nil
}

func (l *chaosLoad) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wrong = errors.Join(l.wrong, err)
}

// readAll reads whole tables through a gateway, which is a last operation on each
// group. It returns the values of all groups: each row must
// be one of theirs.
func (l *chaosLoad) readAll(ctx context.Context, gateway int, c *client.Client) (map[int]linear.Values, error) {
	all := map[int]linear.Values{}
	for at, table := range chaosTables {
		began := l.record.Now()
		rows, err := harness.Query(ctx, c, "SELECT k, v FROM "+table.name)
		if err != nil {
			return nil, fmt.Errorf("reading table %s: %w", table.name, err)
		}
		ended := l.record.Now()
		groups, err := sortIntoGroups(rows, at, l.groups)
		if err != nil {
			return nil, fmt.Errorf("table %s: %w", table.name, err)
		}
		for group, values := range groups {
			in := linear.Input{Kind: linear.Read, Group: group, On: [linear.Keys]bool{true, true}}
			l.record.Add(chaosClients+gateway, in, linear.Output{Read: values}, began, ended)
		}
		maps.Copy(all, groups)
	}
	return all, nil
}

// agree waits until all gateways read the same.
func (l *chaosLoad) agree(t *testing.T) {
	t.Helper()
	var readers []*client.Client
	for _, address := range l.fleet.Flights {
		readers = append(readers, harness.Dial(t, address))
	}
	harness.Eventually(t, "the gateways agree", func(ctx context.Context) error {
		var first map[int]linear.Values
		for i, c := range readers {
			all, err := l.readAll(ctx, i, c)
			if err != nil {
				return err
			}
			if first == nil {
				first = all
			}
			for group, values := range all {
				if values != first[group] {
					return fmt.Errorf("group %d is %q through one gateway and %q through another", group, first[group], values)
				}
			}
		}
		return nil
	})
}

// sortIntoGroups finds the values of the groups of a table, of which each key may
// be there once and no other one.
func sortIntoGroups(rows []string, table, groups int) (map[int]linear.Values, error) {
	type place struct{ group, i int }
	places, found := map[string]place{}, map[int]linear.Values{}
	for group := table; group < groups; group += len(chaosTables) {
		found[group] = linear.Values{}
		for i := range linear.Keys {
			places[strconv.Itoa(chaosKey(group, i))] = place{group, i}
		}
	}
	for _, row := range rows {
		key, value, _ := strings.Cut(row, ",")
		at, ok := places[key]
		values := found[at.group]
		if !ok || values[at.i] != "" {
			return nil, fmt.Errorf("row %q is nobody's, or there twice", row)
		}
		values[at.i] = value
		found[at.group] = values
	}
	return found, nil
}
