package machine

import "testing"

func TestRecordSum(t *testing.T) {
	sum := func(key, value string) (s RecordSum) {
		if err := s.Add([]byte(key), []byte(value)); err != nil {
			t.Fatal(err)
		}
		return s
	}
	const record = `{"id": 9007199254740993, "key": [0, 1]}`
	for value, equal := range map[string]bool{
		`{"key": [0, 1], "id": 9007199254740993, "a": null, "b": [], "c": {"d": false, "e": 0, "f": ""}}`: true,

		`{"id": 9007199254740992, "key": [0, 1]}`: false,
		`{"id": 9007199254740993, "key": [1, 0]}`: false,
		`{"id": 9007199254740993, "key": [1]}`:    false,
		`{"of": 9007199254740993, "key": [0, 1]}`: false,
	} {
		if (sum("t1", value) == sum("t1", record)) != equal {
			t.Errorf("%s: want equal checksums: %t", value, equal)
		}
	}
	if sum("t1", record) == sum("t2", record) || sum(string(recordAnswer), record) != (RecordSum{}) {
		t.Error("the checksum ignores a key, or counts an answer")
	}
}
