package ngram

import "slices"

const (
	// maxSearchedBytes is how much of a searched text counts.
	maxSearchedBytes = 128
	// maxLookups bounds the work for one segment. A larger query leaves out conditions.
	maxLookups = 4096
)

// Query is a condition on the n-grams of a block. A nil query holds for all blocks.
type Query struct {
	// A query without terms asks for one hash in one filter.
	filter uint64
	hash   Hash

	terms   []*Query
	either  bool // one of the terms is enough
	lookups int
}

// Contains returns the query for the texts of a filter that contain a part, in any case.
func Contains(filter uint64, part string) *Query {
	var terms []*Query
	for _, h := range hashesOf(part[:min(len(part), maxSearchedBytes)]) {
		terms = append(terms, &Query{filter: filter, hash: h, lookups: 1})
	}
	return And(terms...)
}

// And returns a query that holds where all terms do.
func And(terms ...*Query) *Query {
	q := &Query{}
	for _, term := range terms {
		if term != nil && q.lookups+term.lookups <= maxLookups {
			q.terms, q.lookups = append(q.terms, term), q.lookups+term.lookups
		}
	}
	if q.terms == nil {
		return nil
	}
	return q
}

// Or returns a query that holds where any term does.
func Or(terms ...*Query) *Query {
	if len(terms) == 0 || slices.Contains(terms, nil) {
		return nil
	}
	q := &Query{terms: terms, either: true}
	for _, term := range terms {
		q.lookups += term.lookups
		if q.lookups > maxLookups {
			return nil
		}
	}
	return q
}

// Clone returns a copy for another goroutine to search with.
func (q *Query) Clone() *Query {
	if q == nil || q.terms == nil {
		return q
	}
	out := *q
	out.terms = make([]*Query, len(q.terms))
	for i, term := range q.terms {
		out.terms[i] = term.Clone()
	}
	return &out
}

// Search returns those of some blocks in which the query may hold. It moves the terms that rule out blocks to the
// front, so that the next segment needs fewer lookups.
func (q *Query) Search(blocks Blocks, lookUp func(filter uint64, h Hash) Blocks) Blocks {
	switch {
	case q == nil || blocks == 0:
		return blocks
	case q.terms == nil:
		return blocks & lookUp(q.filter, q.hash)
	case q.either:
		var found Blocks
		for _, term := range q.terms {
			found |= term.Search(blocks&^found, lookUp)
		}
		return found
	}
	for i, term := range q.terms {
		if left := term.Search(blocks, lookUp); left != blocks {
			copy(q.terms[1:], q.terms[:i])
			q.terms[0], blocks = term, left
		}
	}
	return blocks
}
