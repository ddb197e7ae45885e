package backup

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/metastore"
)

// sequenceUsers has the tables whose defaults contain a text, for each text that may be a catalog.Sequence.Reference.
type sequenceUsers map[string][]*catalog.Table

func findSequenceUsers(tables []*catalog.Table) sequenceUsers {
	const cast = "'::regclass"
	users := sequenceUsers{}
	for _, t := range tables {
		for _, c := range t.Columns {
			// A name may itself contain a parenthesis or the cast, so every pair of them counts.
			for end := strings.LastIndex(c.Default, cast); end >= 0; end = strings.LastIndex(c.Default[:end], cast) {
				for start := strings.LastIndexByte(c.Default[:end], '('); start >= 0; start = strings.LastIndexByte(c.Default[:start], '(') {
					text := c.Default[start : end+len(cast)]
					users[text] = append(users[text], t)
				}
			}
		}
	}
	return users
}

func (u sequenceUsers) of(q *metastore.SequenceState) []*catalog.Table { return u[q.Reference()] }

// sequenceOwners has, for each relation, the owners of the sequences that its defaults use.
type sequenceOwners map[catalog.TableID][]catalog.TableID

func findSequenceOwners(c *metastore.MetaSnapshot) sequenceOwners {
	owners, users := sequenceOwners{}, findSequenceUsers(slices.Concat(c.Tables, c.Views))
	for _, q := range c.Sequences {
		for _, t := range users.of(q) {
			if q.OwnerTable != 0 {
				owners[t.ID] = append(owners[t.ID], q.OwnerTable)
			}
		}
	}
	return owners
}
