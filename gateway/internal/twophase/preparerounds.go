package twophase

import (
	"cmp"
	"context"
	"slices"

	"skein/sqlstate"
)

// prepareTablets prepares all participants, one round after another.
func (c *Client) prepareTablets(ctx context.Context, t *Commit) error {
	var duplicate error // A conflict in a later round takes precedence, because it may have caused the duplicate key.
	for _, round := range prepareRounds(t.Participants) {
		err := c.prepareTogether(ctx, t, round)
		if err != nil && sqlstate.CodeOf(err) != sqlstate.UniqueViolation {
			return err
		}
		duplicate = cmp.Or(duplicate, err)
	}
	return duplicate
}

// prepareRounds groups the participants that are prepared together. Usually there is one round.
//
// A prepared tablet blocks its readers until the slowest participant has answered, and a step on a dead worker is retried for
// seconds. Tablets with fewer replicas therefore come first, so that their failures keep no better replicated tablet prepared.
func prepareRounds(participants []*Participant) (rounds [][]*Participant) {
	turn := func(p *Participant) int {
		if p.PreparesFirst {
			return -1
		}
		return p.Replicas
	}
	rest := slices.Clone(participants)
	slices.SortStableFunc(rest, func(a, b *Participant) int { return cmp.Compare(turn(a), turn(b)) })
	for len(rest) > 0 {
		end := 1
		for end < len(rest) && turn(rest[end]) == turn(rest[0]) {
			end++
		}
		rounds, rest = append(rounds, rest[:end]), rest[end:]
	}
	return rounds
}
