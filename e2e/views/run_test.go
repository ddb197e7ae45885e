package views

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// tally counts what a test has exercised.
type tally struct {
	refreshes, full int
	effective       int // incremental refreshes that have changed the view's rows
	splits, kills   int
}

// failure is an error of one view.
type failure struct {
	error
	view  *relation
	round int
}

// run plays a scenario in a schema of its own.
type run struct {
	scenario
	t           *testing.T
	db          *database
	tally       *tally
	schema      string
	main, other session
	round       int // from 1
	last        map[*relation]observation
	rewritten   map[*relation]bool // the views with a source that was rewritten since their last refresh
}

func play(t *testing.T, db *database, s scenario, counts *tally) (err error) {
	db.schemas++
	r := &run{scenario: s, t: t, db: db, tally: counts, schema: fmt.Sprint("s", db.schemas),
		last: map[*relation]observation{}, rewritten: map[*relation]bool{}}
	r.connect()
	defer func() {
		err = errors.Join(err, r.main.exec("DROP SCHEMA "+r.schema+" CASCADE"), r.main.Close(), r.other.Close())
	}()
	for _, statement := range append([]string{"CREATE SCHEMA " + r.schema}, s.tables()...) {
		if err := r.main.exec(statement); err != nil {
			return err
		}
	}
	err = r.each(s.views, func(v *relation) error {
		for _, statement := range s.definitions(v) {
			if err := r.main.exec(statement); err != nil {
				return err
			}
		}
		return r.check(v, true)
	})
	for err == nil && r.round < len(s.rounds) {
		r.round++
		err = r.playRound(s.rounds[r.round-1])
	}
	return err
}

func (r *run) connect() {
	for _, s := range []*session{&r.main, &r.other} {
		c, err := client.Dial(r.db.address)
		harness.NoError(r.t, err)
		s.Client = c
		harness.NoError(r.t, s.exec(fmt.Sprintf("SET search_path = %s; SET numeric_rules = %s", r.schema, r.numericRules)))
	}
}

func (r *run) each(views []*relation, f func(*relation) error) error {
	for _, v := range views {
		if err := f(v); err != nil {
			return failure{fmt.Errorf("round %d, %s: %w", r.round, v.name, err), v, r.round}
		}
	}
	return nil
}

func refresh(v *relation) string { return "REFRESH MATERIALIZED VIEW " + v.name }

// together runs two functions at the same time. The first one may end the test.
func together(first, second func() error) (err error) {
	done := make(chan error, 1)
	go func() { done <- second() }()
	defer func() { err = errors.Join(err, <-done) }()
	return first()
}

func (r *run) playRound(round round) error {
	for _, w := range round.alterations {
		if err := r.main.exec(w.sql); err != nil {
			return err
		}
		for _, v := range r.views {
			r.rewritten[v] = r.rewritten[v] || w.rewrites && slices.Contains(v.beneath(), w.table)
		}
	}
	if round.event != writers {
		if err := r.commit(round.transactions); err != nil {
			return err
		}
	}
	rng, turn := rand.New(rand.NewPCG(round.seed, 0)), 0
	views := slices.DeleteFunc(slices.Clone(r.views), func(v *relation) bool { return v.name == round.skipped })
	if round.event == kill {
		if err := r.kill(rng); err != nil {
			return err
		}
	}
	return r.each(views, func(v *relation) error {
		turn++
		meanwhile := func() error { return nil }
		switch round.event {
		case writers:
			n := len(round.transactions)
			meanwhile = func() error { return r.commit(round.transactions[(turn-1)*n/len(views) : turn*n/len(views)]) }
		case rival:
			meanwhile = func() error { return r.other.exec(refresh(v)) }
		case splits:
			if turn <= 2 {
				name := []string{v.beneath()[0].name, v.name}[turn-1]
				meanwhile = func() error { return r.split(rng, name) }
			}
		case rollback:
			if err := errors.Join(r.main.exec("BEGIN; "+refresh(v)), r.main.exec("ROLLBACK")); err != nil {
				return err
			}
		}
		if err := together(func() error { return r.main.exec(refresh(v)) }, meanwhile); err != nil {
			return err
		}
		return r.check(v, round.event != writers && turn%2 == 1)
	})
}

func (r *run) commit(transactions [][]write) error {
	for _, writes := range transactions {
		err := r.other.exec(transaction(writes))
		for attempt := 0; harness.SQLState(err) == "40001" && attempt < 5; attempt++ { // The balancer merges tablets again.
			err = errors.Join(r.other.exec("ROLLBACK"), r.other.exec(transaction(writes)))
		}
		if err != nil {
			return errors.Join(err, r.other.exec("ROLLBACK"))
		}
	}
	return nil
}

func (r *run) split(rng *rand.Rand, table string) error {
	tablets, err := r.other.rows("SELECT tablet_id FROM skein.tablets WHERE table_schema = current_schema() AND table_name = '" + table + "'")
	// A split may be refused, as for a single row. The test requires that some succeed.
	if len(tablets) > 0 && r.other.exec("CALL skein.split_tablet("+tablets[rng.IntN(len(tablets))]+")") == nil {
		r.tally.splits++
	}
	return err
}

// kill crashes a process while the views are refreshed. Each view must then be at its old time or at a new one.
func (r *run) kill(rng *rand.Rand) error {
	first := make(chan time.Duration, len(r.views))
	_ = together(func() error { // Any refresh may fail.
		time.Sleep(time.Duration(rng.Float64() * float64(<-first))) // aims at a random phase of the second refresh
		r.db.crash(rng)
		return nil
	}, func() error {
		return r.each(r.views, func(v *relation) error {
			start := time.Now()
			defer func() { first <- time.Since(start) }()
			return r.other.exec(refresh(v))
		})
	})
	r.tally.kills++
	_, _ = r.main.Close(), r.other.Close() // Their gateway may be gone.
	r.connect()
	return r.each(r.views, func(v *relation) error {
		harness.Eventually(r.t, "reading "+v.name+" after a kill", func(context.Context) error {
			_, err := r.main.observe(v.name)
			return err
		})
		return r.check(v, false)
	})
}

// check compares a view with its query as of its time. If it must be current, it also compares it with the present.
func (r *run) check(v *relation, current bool) error {
	now, err := r.main.observe(v.name)
	if err == nil {
		err = r.main.compare(now, v.query(now.asOf))
	}
	if err == nil && current {
		err = r.main.compare(now, v.queryAt("", now.asOf))
	}
	before, known := r.last[v]
	r.last[v] = now
	if err != nil || !known || now.asOf == before.asOf {
		return err
	}
	defer delete(r.rewritten, v)
	r.tally.refreshes++
	if now.mode == "incremental" && !slices.Equal(now.rows, before.rows) {
		r.tally.effective++
	}
	if now.mode != "full" {
		return nil
	}
	r.tally.full++
	if r.rewritten[v] {
		return nil
	}
	most, err := r.main.mostRowsChanged(v, before.asOf, now.asOf)
	if err == nil && (!most || !strings.Contains(now.reason, "most")) {
		return fmt.Errorf("the refresh was full without a cause in the scenario: %s", now.reason)
	}
	return err
}
