package records

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/jsondoc"
)

// MoveOf returns Copy, MoveOut or MoveIn with the move's id, if a record has such an action. Otherwise the id is "".
func (d *Decoder) MoveOf(ctx context.Context, r *Record) (_ Action, id string, _ error) {
	batch, err := d.Decode(ctx, []Record{*r})
	if err == nil {
		err = batch.Plan(nil)
	}
	if err != nil || len(batch.Steps) == 0 || batch.Steps[0].Moves == nil {
		return none, "", err
	}
	return batch.Steps[0].Action, batch.Steps[0].Moves[0], nil
}

// KeyPair returns a hash of the old and the new key of a flattened key change, which is the same for both halves.
// It leaves out the fields' names, because a transformation may have reduced the record's key to its only field.
func (d *Decoder) KeyPair(ctx context.Context, topicID string, r *Record) (string, error) {
	keys, all := [][]byte{r.Key, r.KeyChange.OtherKey}, []string{topicID}
	if r.KeyChange.Creates {
		slices.Reverse(keys)
	}
	for _, text := range keys {
		switch key, err := d.builder.events.keys.key(ctx, text); {
		case isOutage(err) || ctx.Err() != nil:
			return "", cmp.Or(ctx.Err(), err)
		case err != nil || !key.Exists():
			all = append(all, string(text))
		case key.is(jsondoc.Object):
			fields := map[string]string{}
			for member := key.First(); member.Exists(); member = member.NextKey() {
				fields[string(plainText(member))] = string(plainText(member.Next()))
			}
			for _, name := range slices.Sorted(maps.Keys(fields)) {
				all = append(all, fields[name])
			}
		default:
			all = append(all, string(plainText(key.Value)))
		}
	}
	return hashOf("%q", all), nil
}

// MoveID returns the id of a record's key change, also if the record does not fit the table. It is "" for an unreadable record.
func (d *Decoder) MoveID(ctx context.Context, r *Record) (string, error) {
	b := &d.builder
	if !b.events.options.Debezium {
		return r.KeyChange.ID, nil
	}
	err := b.events.read(ctx, r, &b.event)
	if err == nil && b.changesKey() {
		err = b.identifyMove(ctx)
	}
	if isOutage(err) || ctx.Err() != nil {
		return "", cmp.Or(ctx.Err(), err)
	}
	return b.event.move, nil
}

// HashLength is the length of a KeyPair, and of the id of a key change that is not flattened.
const HashLength = 32

func hashOf(format string, args ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, format, args...))
	return hex.EncodeToString(sum[:HashLength/2])
}

// changesKey reports whether the event is one half of a key change.
func (b *rowBuilder) changesKey() bool {
	if b.events.options.Debezium {
		return b.event.KeyChange != nil && b.event.source.is(jsondoc.Object)
	}
	return b.event.KeyChange != nil && b.event.KeyChange.ID != ""
}

// endMove ends a row of a key change.
func (b *rowBuilder) endMove(ctx context.Context, action Action) error {
	if err := b.identifyMove(ctx); err != nil {
		return err
	}
	b.endRow(action)
	return nil
}

// identifyMove sets the id of a key change. The envelopes of both halves have the same place in the source's log, and know the old key.
func (b *rowBuilder) identifyMove(ctx context.Context) error {
	change, oldKey := b.event.KeyChange, b.event.Key
	if !b.events.options.Debezium {
		b.event.move = change.ID
		return nil
	}
	if change.Creates {
		oldKey = change.OtherKey
	}
	key, err := b.events.keys.key(ctx, oldKey)
	if err != nil {
		return placed(err, "the old key")
	}
	if change.Creates && !key.is(jsondoc.Object) {
		return malformed("the header __debezium.oldkey is not a JSON object").WithHint("Set the connector's header.converter to org.apache.kafka.connect.json.JsonConverter.")
	}
	place := b.event.source
	if lsn := place.field([]byte("lsn")); !lsn.isNull() {
		place = lsn
	}
	b.event.move = hashOf("%s %q", place.Raw(), b.plainKeyFields(key))
	return nil
}

// plainKeyFields returns a key's integers and texts by column. A header may spell other types unlike the record's key.
func (b *rowBuilder) plainKeyFields(key document) map[string]string {
	fields := map[string]string{}
	if !key.is(jsondoc.Object) {
		return fields
	}
	for member := key.First(); member.Exists(); member = member.NextKey() {
		name := string(plainText(member))
		at := b.columnOf([]byte(name), 0)
		if at >= 0 && (b.columns[at].isInteger || b.columns[at].Type.ID() == arrow.STRING) {
			fields[name] = string(plainText(member.Next()))
		}
	}
	return fields
}

func plainText(v jsondoc.Value) []byte {
	if text, err := v.Text(); err == nil {
		return text
	}
	return v.Raw()
}
