package main

import (
	"cmp"
	"crypto/sha256"
	"math/rand/v2"
	"slices"
)

// rotatingShare is the share of a lane's time that is kept for the suites of unchanged folders.
const rotatingShare = 0.2

// plan has the numbers of the parts to run, from 1, for each suite.
type plan map[*suite][]int

// planLanding chooses what a landing runs in about budget seconds per lane. The suites that cover a
// changed file come first. They run whole if they fit, and otherwise each gets parts in turn,
// starting with the suite that covers the most files. The other suites fill the time that is left. The
// commit seeds all choices, so one commit always has the same plan, and successive commits cover all parts.
func planLanding(suites []*suite, changedFiles []string, commit string, budget float64) plan {
	random, p := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(commit)))), plan{}
	for _, lane := range lanes {
		var changed, others []part
		for _, i := range random.Perm(len(suites)) {
			s := suites[i]
			if s.lane != lane {
				continue
			}
			files := s.covered(changedFiles)
			for turn, n := range random.Perm(s.parts) {
				if files > 0 {
					changed = append(changed, part{s, n + 1, turn, files})
				} else {
					others = append(others, part{s, n + 1, turn, files})
				}
			}
		}
		slices.SortStableFunc(changed, func(a, b part) int { return cmp.Or(a.turn-b.turn, b.files-a.files) })
		random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })

		reserved := budget * rotatingShare
		if len(changed) > 0 { // Otherwise a long suite of one part would never run for a change of its own folder.
			reserved = max(0, min(reserved, budget-changed[0].seconds()))
		}
		left := p.fill(changed, budget-reserved)
		left = p.fill(others, left+reserved)
		p.fill(changed, left)
	}
	return p
}

// part is one part of a suite.
type part struct {
	suite  *suite
	number int
	turn   int // its position among the suite's parts in this plan
	files  int // the changed files that the suite covers
}

func (x part) seconds() float64 { return float64(x.suite.seconds) / float64(x.suite.parts) }

// fill adds each part that still fits into the budget, and returns the seconds that are left.
func (p plan) fill(parts []part, budget float64) float64 {
	for _, x := range parts {
		if cost := x.seconds(); cost <= budget && !slices.Contains(p[x.suite], x.number) {
			budget -= cost
			p[x.suite] = append(p[x.suite], x.number)
		}
	}
	return budget
}
