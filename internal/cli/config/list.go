package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v3"

	"skein/internal/base/errtext"
)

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
	if name := errtext.UnknownYAMLField(err); name != "" {
		return nil, fmt.Errorf("an entry has the unknown setting %q; the value must be a list such as %s", name, example)
	}
	return nil, fmt.Errorf("the value must be a list such as %s", example)
}
