package records

import (
	"cmp"
	"context"
	"math"
	"slices"

	"skein/cmd/skein/internal/load"
	"skein/columnar"
	"skein/internal/files/textcol"
)

const (
	// prefixBytes bounds the values that DecodePrefix converts. Its last block may exceed it.
	prefixBytes = 64 << 20
	// cellBytes is what a value counts beside its text, even if it is NULL.
	cellBytes = 4
)

// Decoder decodes records for one definition of a table. It is not safe for concurrent use.
type Decoder struct {
	target     *target
	builder    rowBuilder
	converters []*textcol.Converter // by column
	notices    notices
	members    unknownMembers
}

// NewDecoder fails if the options do not fit the table.
func NewDecoder(table Table, o Options) (*Decoder, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	t, err := newTarget(table, &o)
	if err != nil {
		return nil, err
	}
	d := &Decoder{target: t}
	d.builder = rowBuilder{target: t, events: newEventReader(&o), notices: &d.notices, has: make([]presence, len(t.columns))}
	d.builder.versions = newVersionReader(&o)
	for _, path := range d.builder.fieldPaths() {
		path.columnOf = t.find
	}
	conventions := &textcol.Conventions{JSON: true, DateHint: "Write dates as YYYY-MM-DD."}
	if table.Zone != "UTC" {
		conventions.Zone = table.Zone
	}
	for _, c := range t.columns {
		converter, err := textcol.NewConverter(c.Name, c.Type, textcol.Spelling{}, conventions)
		if err != nil {
			return nil, err
		}
		d.converters = append(d.converters, converter)
	}
	return d, nil
}

// Decode returns the outcome of records. A bad record is a reject. A failure of the schema registry is a *registry.Error.
func (d *Decoder) Decode(ctx context.Context, records []Record) (*Batch, error) {
	return d.decode(ctx, records, math.MaxInt)
}

// DecodePrefix is like Decode, but stops when the rows have become large, as those of short Avro messages can.
// It covers at least the first record.
func (d *Decoder) DecodePrefix(ctx context.Context, records []Record) (*Batch, error) {
	return d.decode(ctx, records, prefixBytes)
}

func (d *Decoder) decode(ctx context.Context, records []Record, budget int) (*Batch, error) {
	b, out := &d.builder, &Batch{}
	d.members = unknownMembers{byPath: map[string]int{}}
	b.events.beginBatch()
	b.unknown, b.shapes = newUnknownFields(len(b.columns), b.events.options.MaxColumns), &shapes{target: d.target, byKey: map[string]int32{}}
	b.moves = map[int32]string{}
	b.versions.beginBatch()
	var blocks []convertedBlock
	for next := 0; next < len(records) && budget > 0; {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		for b.reset(); next < len(records) && !b.full(); next++ {
			err := b.add(ctx, &records[next], next)
			if err == nil {
				continue
			}
			if isOutage(err) || ctx.Err() != nil {
				return nil, cmp.Or(ctx.Err(), err)
			}
			out.Rejects = append(out.Rejects, Reject{next, withState(err)})
		}
		out.Records, budget = next, budget-len(b.block.Data)-len(b.block.Cells)*cellBytes
		block, err := d.finishBlock(out)
		if err != nil {
			return nil, err
		}
		if len(block.rows) > 0 {
			blocks = append(blocks, block)
		}
	}
	sortRejects(out.Rejects)
	if err := d.arrange(records, blocks, out); err != nil {
		return nil, err
	}
	if b.unknown.survey.leftOut {
		d.notices.add("", leftOutNotice)
	}
	for _, path := range b.fieldPaths() {
		if text := path.notice(); text != "" {
			d.notices.add("", text)
		}
	}
	d.endBatch(out)
	out.Unknown, out.Members, out.Notices = b.unknown.survey.columns(), d.members.found, d.notices.take()
	for i, c := range out.Unknown {
		out.Unknown[i].Respelled = c.Respelled || d.target.find(c.Name) >= 0
	}
	return out, nil
}

func sortRejects(rejects []Reject) {
	slices.SortFunc(rejects, func(x, y Reject) int { return x.Record - y.Record })
}

// arrange gives a batch its steps, or what Batch.Plan needs for them.
func (d *Decoder) arrange(records []Record, blocks []convertedBlock, out *Batch) (err error) {
	b := &d.builder
	if b.events.options.HashesKeys() {
		out.unplanned = newUnplanned(b, records, blocks, out.Rejects)
		return nil
	}
	p := newPlan(b.shapes, b.moves, records)
	for _, block := range blocks {
		p.add(block)
	}
	out.Places = p.places
	out.Steps, err = p.steps()
	out.Skipped = out.others()
	return err
}

// finishBlock converts the builder's block. It returns the good rows, and adds the other records to the rejects.
func (d *Decoder) finishBlock(out *Batch) (convertedBlock, error) {
	rows := d.builder.rows
	if len(rows) == 0 {
		return convertedBlock{}, nil
	}
	vectors, failures := d.convert()
	d.builder.unknown.endBlock(failures)
	for record, err := range failures {
		out.Rejects = append(out.Rejects, Reject{int(record), withState(err)})
	}
	good := make([]int32, 0, len(rows))
	for i, r := range rows {
		if len(failures) == 0 || failures[r.record] == nil {
			rows[len(good)], good = r, append(good, int32(i))
		}
	}
	if len(good) == 0 {
		return convertedBlock{}, nil
	}
	d.checkLosses(good)
	d.members.addBlock(&d.builder.block.Block, d.target.columns, good)
	for at, v := range vectors {
		// The result must not share the converter's memory.
		flat, err := v.Flatten()
		if err != nil {
			return convertedBlock{}, err
		}
		vectors[at] = columnar.Gather(flat, good, nil)
	}
	sent, err := load.AsSent(&columnar.Batch{Cols: vectors, Len: len(good)})
	return convertedBlock{rows: slices.Clone(rows[:len(good)]), vectors: vectors, sent: sent}, err
}

// convert returns the columns of the builder's block, and the first error of each bad record.
func (d *Decoder) convert() ([]*columnar.Vector, map[int32]error) {
	b, width := &d.builder, len(d.converters)
	vectors, failures := make([]*columnar.Vector, width), map[int32]error{}
	for at, converter := range d.converters {
		c := &d.target.columns[at]
		fail := func(i int, err error) bool {
			if record := b.rows[i].record; failures[record] == nil {
				failures[record] = placed(err, "column %q", c.Name)
			}
			return true
		}
		vectors[at] = converter.Convert(&b.block.Block, at, width, fail)
		if vectors[at] == nil {
			continue // All rows have failed.
		}
		c.constraints.Check(vectors[at], func(i int, err error) bool {
			return !b.shapes.hasValue(b.rows[i], at) || fail(i, err)
		})
	}
	return vectors, failures
}

// checkLosses reports the columns that store less than some rows of the builder's block have.
func (d *Decoder) checkLosses(rows []int32) {
	block := &d.builder.block
	for at := range d.target.columns {
		check := d.target.columns[at].loss
		for i := 0; check != nil && i < len(rows); i++ {
			if loss := check(block.Cells[int(rows[i])*len(d.converters)+at].Text(block.Data)); loss != "" {
				d.notices.add(d.target.columns[at].Name, loss)
				break
			}
		}
	}
}

// others returns the records that are neither in a step nor rejected.
func (b *Batch) others() (rest []int) {
	listed := make([]bool, b.Records)
	for _, s := range b.Steps {
		for _, record := range s.Records {
			listed[record] = true
		}
	}
	for _, r := range b.Rejects {
		listed[r.Record] = true
	}
	for record, ok := range listed {
		if !ok {
			rest = append(rest, record)
		}
	}
	return rest
}
