package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"

	"go.yaml.in/yaml/v3"
)

var unknownField = regexp.MustCompile(`field ([a-z0-9_-]{1,24}) not found`)

// parseList reads a list of entries from the file's value, or from a variable with YAML or JSON.
// Its errors quote no value, because that may be a secret.
func parseList[T any](value any, example string) (list []T, err error) {
	text, isText := value.(string)
	encoded := []byte(text)
	if !isText {
		if encoded, err = yaml.Marshal(value); err != nil {
			return nil, err
		}
	}
	decoder := yaml.NewDecoder(bytes.NewReader(encoded))
	decoder.KnownFields(true)
	if err = decoder.Decode(&list); err == nil || errors.Is(err, io.EOF) {
		return list, nil
	}
	if name := unknownField.FindStringSubmatch(err.Error()); name != nil {
		return nil, fmt.Errorf("an entry has the unknown setting %q; the value must be a list such as %s", name[1], example)
	}
	return nil, fmt.Errorf("the value must be a list such as %s", example)
}
