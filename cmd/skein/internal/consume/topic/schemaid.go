package topic

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kgo"
)

// schemaHeaders returns the schema ids that a record has in its headers, as they would start its key and its value.
// Of repeated headers the last counts, as in Confluent's deserializers for Java.
func schemaHeaders(r *kgo.Record) (key, value []byte) {
	for _, h := range r.Headers {
		switch h.Key {
		case "__key_schema_id":
			key = h.Value
		case "__value_schema_id":
			value = h.Value
		case "apicurio.key.contentId":
			key = contentID(h.Value)
		case "apicurio.value.contentId":
			value = contentID(h.Value)
		}
	}
	return key, value
}

// contentID turns Apicurio's id of 8 bytes into a zero byte and an id of 4. Apicurio serves it through Confluent's API.
func contentID(header []byte) []byte {
	if len(header) != 8 || !bytes.HasPrefix(header, []byte{0, 0, 0, 0}) {
		return nil
	}
	return header[3:]
}
