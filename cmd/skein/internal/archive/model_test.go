package archive

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"skein/cmd/skein/internal/backupstore"
	"skein/internal/testing/testtier"
)

var (
	modelSeed  = flag.Uint64("seed", 1, "the first seed of TestInterleavings")
	modelSeeds = flag.Uint64("seeds", 0, "how many seeds TestInterleavings runs; 0 for the default")
)

const (
	modelSteps = 4000
	modelKeeps = 60 // microseconds; a record takes about 10
)

var errNoAnswer = errors.New("no answer")

// model runs processes on one location, one request at a time, and knows what they were promised.
type model struct {
	t      *testing.T
	ctx    context.Context
	random *rand.Rand
	direct *memoryStore
	clock  int64
	trace  []string
	seen   map[string]int // how often each rare event has happened

	acknowledged map[int64]string // the checksums of records
	covered      map[int64]bool   // the moments that the archive has covered and must keep
	complete     int64
}

// process runs only while the scheduler waits for it.
type process struct {
	*model
	*Log
	resume      chan struct{}
	pausedUntil int
	dead        bool // all requests fail until it starts again
}

type modelManifest struct {
	Base  Base
	Files []string
}

// TestInterleavings lets followers, base backups and pruning race, pause for many retention periods, lose answers and die.
func TestInterleavings(t *testing.T) {
	seeds, seen := uint64(30), map[string]int{}
	if *modelSeeds != 0 {
		seeds = *modelSeeds
	} else if testtier.Reduced(t) {
		seeds = 2
	}
	for i := range seeds {
		seed := *modelSeed + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, seed)
			m := &model{t: t, ctx: t.Context(), random: rand.New(rand.NewPCG(seed, 0)), direct: newMemoryStore(map[string][]byte{}),
				seen: seen, acknowledged: map[int64]string{}, covered: map[int64]bool{}}
			if m.race(); t.Failed() {
				t.Fatalf("the last changes:\n%s", strings.Join(m.trace[max(0, len(m.trace)-60):], "\n"))
			}
			m.settle()
		})
	}
	t.Log(seen)
	for _, event := range []string{"lost race", "pruned number", "lost answer", "withdrawn base", "cut"} {
		if seen[event] == 0 && seeds >= 30 {
			t.Errorf("no seed had a %s", event)
		}
	}
}

func (m *model) now() int64 {
	m.clock += 10
	return m.clock
}

func (m *model) race() {
	var processes []*process
	step, stopped, changed, yield := 0, false, false, make(chan struct{})
	for i, role := range slices.Repeat([]func(*process) error{(*process).follow, (*process).takeBase, (*process).prune}, 2) {
		store := newMemoryStore(m.direct.files)
		p := &process{model: m, Log: &Log{store, 1}, resume: make(chan struct{})}
		store.request = func(what string, do func() error) error {
			if p.dead {
				return errNoAnswer
			}
			changes := strings.HasPrefix(what, "write") || strings.HasPrefix(what, "remove")
			if changes && m.random.IntN(25) == 0 || m.random.IntN(300) == 0 {
				p.pausedUntil = step + m.random.IntN(modelSteps/5)
			}
			yield <- struct{}{}
			<-p.resume
			if p.dead = stopped || m.random.IntN(300) == 0; p.dead {
				return errNoAnswer
			}
			err := do()
			if changes {
				changed, m.trace = true, append(m.trace, fmt.Sprint(i, ": ", what))
				if m.random.IntN(25) == 0 {
					return errNoAnswer
				}
			}
			return err
		}
		processes = append(processes, p)
		go func() {
			for ; !stopped; p.dead = false {
				if err := role(p); err != nil && !errors.Is(err, errNoAnswer) {
					m.t.Errorf("process %d: %v", i, err)
				}
			}
			yield <- struct{}{}
		}()
		<-yield
	}
	for ; step < modelSteps && !m.t.Failed(); step++ {
		if p := processes[m.random.IntN(len(processes))]; p.pausedUntil <= step {
			p.resume <- struct{}{}
			<-yield
		}
		if changed {
			if err := m.check(); err != nil {
				m.t.Error(err)
			}
			changed = false
		}
	}
	stopped = true
	for _, p := range processes {
		p.resume <- struct{}{}
		<-yield
	}
}

func (p *process) follow() error {
	tail, err := p.Tail(p.ctx)
	for err == nil && tail.Damage == nil {
		tail, err = p.append(tail)
	}
	if tail.Damage != nil {
		return tail.Damage
	}
	return err
}

func (p *process) append(tail Tail) (Tail, error) {
	now := p.now()
	r := &Record{Header: Header{Chain: fmt.Sprint(now), After: now, UpTo: now}}
	if tail.Last != nil && p.random.IntN(25) != 0 {
		if r.Chain, r.After = tail.Last.Chain, tail.Last.UpTo; p.random.IntN(10) == 0 {
			r.Gaps = []Gap{{r.After, now}}
		}
	}
	f := File{Path: RowsPath(tail.Next) + ".arrow"}
	r.Tables = []Table{{Copies: []Copy{{At: now, Files: []File{f}}}}}
	if err := p.store.Write(p.ctx, f.Path, []byte("rows")); err != nil {
		return tail, err
	}
	next, err := p.Append(p.ctx, tail, r)
	for errors.Is(err, errNoAnswer) && !p.dead {
		p.seen["lost answer"]++
		next, err = p.Append(p.ctx, tail, r)
	}
	switch {
	case errors.Is(err, ErrTaken):
		if p.seen["lost race"]++; slices.Equal(p.direct.files[recordPath(r.Number)], r.sealed) {
			p.seen["pruned number"]++
		}
		return p.Advance(p.ctx, tail)
	case err != nil:
		return tail, err
	case p.acknowledged[r.Number] != "":
		return tail, fmt.Errorf("record %d was acknowledged twice", r.Number)
	}
	p.acknowledged[r.Number] = r.checksum
	return next, nil
}

// takeBase reuses any data file, also one that no manifest lists.
func (p *process) takeBase() error {
	tail, err := p.Tail(p.ctx)
	if err != nil || tail.Last == nil {
		return err
	}
	m := modelManifest{Base{fmt.Sprintf("manifest-%09d.json", p.now()), tail.Last.Chain, tail.Last.UpTo, tail.Next}, []string{"data/" + randomWord()}}
	if old := p.direct.glob("data/*"); len(old) > 0 {
		m.Files = append(m.Files, old[p.random.IntN(len(old))])
	}
	text, _ := json.Marshal(m)
	if err := errors.Join(p.store.Write(p.ctx, m.Files[0], []byte("rows")), p.store.Write(p.ctx, m.Base.Manifest, text)); err != nil {
		return err
	}
	announced := false
	if err := p.Announced(p.ctx, func(path string) { announced = announced || slices.Contains(m.Files, path) }); err != nil {
		return err
	}
	if err := p.checkBase(p.ctx, m.Base); announced || isLost(err) {
		p.seen["withdrawn base"]++
		return p.store.Remove(p.ctx, m.Base.Manifest)
	} else if err != nil {
		return err
	}
	return p.AddBase(p.ctx, m.Base, text)
}

func (p *process) manifest(name string) (m modelManifest, _ error) {
	text, err := p.store.Read(p.ctx, name)
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	return m, err
}

func (p *process) checkBase(ctx context.Context, b Base) error {
	m, err := p.manifest(b.Manifest)
	for i := 0; err == nil && i < len(m.Files); i++ {
		_, err = p.store.Read(ctx, m.Files[i])
	}
	return err
}

func (p *process) prune() error {
	s, err := p.Survey(p.ctx)
	if err != nil {
		return err
	}
	pruned, err := p.Prune(p.ctx, s, modelKeeps*time.Microsecond, p.checkBase)
	if err := errors.Join(err, pruned.Passed, errors.Join(s.Damage...)); err != nil {
		return err
	}
	if pruned.Oldest != (Base{}) {
		p.seen["cut"]++
	}
	unused := map[string]bool{}
	for _, name := range p.direct.glob("data/*") {
		unused[name] = true
	}
	spare := func() error {
		return p.store.Walk(p.ctx, "", "manifest-*", func(e backupstore.Entry) error {
			switch m, err := p.manifest(e.Name); {
			case isMissing(err):
			case err != nil:
				return err
			case m.Base.Next < pruned.Start:
				return p.store.Remove(p.ctx, e.Name)
			default:
				maps.DeleteFunc(unused, func(name string, _ bool) bool { return slices.Contains(m.Files, name) })
			}
			return nil
		})
	}
	if err := spare(); err != nil {
		return err
	}
	return errors.Join(p.Sweep(p.ctx, unused, spare), p.DropNotices(p.ctx))
}

// undisturbed returns a process whose requests succeed at once.
func (m *model) undisturbed() *process { return &process{model: m, Log: &Log{m.direct, 1}} }

// check runs after each change to the location, so it also covers a kill of all processes at that point.
func (m *model) check() error {
	p := m.undisturbed()
	s, err := p.Survey(m.ctx)
	if err != nil {
		return err
	}
	if s.Complete() < m.complete {
		return fmt.Errorf("the last complete moment went back from %d to %d", m.complete, s.Complete())
	}
	m.complete = s.Complete()
	for moment := m.complete - modelKeeps; moment <= m.complete; moment++ {
		covered := slices.ContainsFunc(s.Spans, func(s Span) bool { return s.From <= moment && moment <= s.To })
		if m.covered[moment] && !covered {
			return fmt.Errorf("moment %d is no longer in %d", moment, s.Spans)
		}
		m.covered[moment] = covered
	}
	failures := s.Damage
	for _, b := range s.Bases {
		failures = append(failures, p.checkBase(m.ctx, b))
	}
	for n := s.start; n < s.Next || m.acknowledged[n] != ""; n++ {
		text := string(m.direct.files[recordPath(n)])
		_, rest, _ := strings.Cut(text, `"path":"`)
		if name, _, _ := strings.Cut(rest, `"`); m.direct.files[name] == nil || !strings.Contains(text, m.acknowledged[n]) {
			failures = append(failures, fmt.Errorf("record %d is replaced, or lacks its file", n))
		}
	}
	return errors.Join(failures...)
}

// settle checks that archiving goes on after the race, and that nothing of the race stays for ever.
func (m *model) settle() {
	t, p, before := m.t, m.undisturbed(), maps.Clone(m.direct.files)
	for range 100 {
		tail, err := p.Tail(m.ctx)
		must(t, err)
		_, err = p.append(tail)
		must(t, errors.Join(err, p.takeBase(), p.prune(), m.check()))
		if rows, records := m.direct.glob(rowsFolder+"*"), m.direct.glob(logFolder+"*"); len(rows) != len(records) && m.complete > 0 {
			t.Fatalf("the records %q leave the files %q", records, rows)
		}
		if maps.DeleteFunc(before, func(name string, _ []byte) bool { return m.direct.files[name] == nil }); len(before) == 0 {
			return
		}
	}
	t.Fatalf("%q stay", slices.Collect(maps.Keys(before)))
}
