package records

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/jsondoc"
)

// MoveOf returns MoveOut or MoveIn with the move's id, if a record has such an action. Otherwise the id is "".
func (d *Decoder) MoveOf(ctx context.Context, r *Record) (_ Action, id string, _ error) {
	batch, err := d.Decode(ctx, []Record{*r})
	if err != nil || len(batch.Steps) == 0 || batch.Steps[0].Moves == nil {
		return none, "", err
	}
	return batch.Steps[0].Action, batch.Steps[0].Moves[0], nil
}

// changesKey reports whether the event is one half of a key change.
func (b *rowBuilder) changesKey() bool {
	return b.event.source.is(jsondoc.Object) && b.events.options.MovesRows()
}

// endMove ends a row of a key change. Both halves have the same place in the source's log, and know the old key.
func (b *rowBuilder) endMove(ctx context.Context, action Action, oldKey []byte) error {
	key, err := b.events.keys.key(ctx, oldKey)
	if err != nil {
		return placed(err, "the old key")
	}
	if action == MoveIn && !key.is(jsondoc.Object) {
		return malformed("the header __debezium.oldkey is not a JSON object").WithHint("Set the connector's header.converter to org.apache.kafka.connect.json.JsonConverter.")
	}
	place := b.event.source
	if lsn := place.field([]byte("lsn")); !lsn.isNull() {
		place = lsn
	}
	id := sha256.Sum256(fmt.Appendf(nil, "%s %q", place.Raw(), b.plainKeyFields(key)))
	b.event.move = hex.EncodeToString(id[:16])
	b.endRow(action)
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
