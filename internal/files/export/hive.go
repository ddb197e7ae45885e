package export

import (
	"bytes"

	"skein/columnar"
	"skein/internal/files/writer"
	"skein/planner"
	"skein/sqlstate"
)

const (
	// hiveNull is the value that stands for NULL in a folder's name.
	hiveNull = "__HIVE_DEFAULT_PARTITION__"
	// maxFolderName is the longest name that common file systems allow.
	maxFolderName = 255
)

// hiveFolders names the key=value folders of the rows of one batch.
type hiveFolders struct {
	keys    [][]byte // escaped, with the equals sign
	columns []*columnar.Vector
	prints  []writer.Printer
	value   []byte
}

func newHiveFolders(plan *planner.FileWrite, b *columnar.Batch) (*hiveFolders, error) {
	h := &hiveFolders{}
	for _, column := range plan.PartitionBy {
		print, err := writer.NewPrinter(b.Cols[column])
		if err != nil {
			return nil, err
		}
		h.keys = append(h.keys, append(appendEscaped(nil, []byte(plan.Schema.Field(column).Name), false), '='))
		h.columns, h.prints = append(h.columns, b.Cols[column]), append(h.prints, print)
	}
	return h, nil
}

// append appends the folders of a row, each with a trailing slash.
func (h *hiveFolders) append(dst []byte, row int) []byte {
	for i, key := range h.keys {
		if dst = append(dst, key...); h.columns[i].IsNull(row) {
			dst = append(dst, hiveNull...)
		} else {
			h.value = h.prints[i](h.value[:0], row)
			dst = appendEscaped(dst, h.value, string(h.value) == hiveNull || bytes.EqualFold(h.value, []byte("null")))
		}
		dst = append(dst, '/')
	}
	return dst
}

// appendEscaped percent-encodes all but the unreserved characters of URLs. If first is set, it always encodes the first
// byte, so that readers do not mistake the text for NULL.
func appendEscaped(dst, text []byte, first bool) []byte {
	const hex = "0123456789ABCDEF"
	for i, c := range text {
		plain := 'a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9' || c == '-' || c == '_' || c == '.' || c == '~'
		if plain && !(first && i == 0) {
			dst = append(dst, c)
		} else {
			dst = append(dst, '%', hex[c>>4], hex[c&15])
		}
	}
	return dst
}

func checkFolders(folders []byte) error {
	for name := range bytes.SplitSeq(folders, []byte("/")) {
		if len(name) > maxFolderName {
			return sqlstate.New(sqlstate.NameTooLong, "the folder name %.40s... has more than %d bytes", name, maxFolderName).
				WithHint("Partition by a column with shorter values.")
		}
	}
	return nil
}
