package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"skein/sql/parse"
)

const (
	// maxAnonymousBytes is how much of a request is read before its login has been checked.
	maxAnonymousBytes = 1 << 20
	// maxRequestBytes leaves room for the escapes in the JSON of the longest statement.
	maxRequestBytes = 2 * parse.MaxRequestBytes
)

// refusedBody refuses a request with an HTTP status.
type refusedBody struct {
	status  int
	message string
}

// readRequest reads the body of a call. Long bodies are read one at a time, and only for a client that may run statements.
func (c *Console) readRequest(w http.ResponseWriter, r *http.Request) (*request, *refusedBody) {
	rest := http.MaxBytesReader(w, r.Body, maxRequestBytes)
	var body bytes.Buffer
	_, err := body.ReadFrom(io.LimitReader(rest, maxAnonymousBytes+1))
	if body.Len() > maxAnonymousBytes {
		who := &caller{address: r.RemoteAddr, token: leadingToken(body.Bytes())}
		if _, err := c.client.GetTableTypes(withCaller(r.Context(), who)); err != nil {
			return nil, &refusedBody{http.StatusRequestEntityTooLarge, "a request of more than 1 MiB must begin with the token of a login: " + sqlError(err).Message}
		}
		c.longBody.Lock()
		defer c.longBody.Unlock()
		body.Grow(int(min(max(r.ContentLength, 0), maxRequestBytes)))
		_, err = body.ReadFrom(rest)
	}
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return nil, &refusedBody{http.StatusRequestEntityTooLarge, "the request is larger than 128 MiB; split the statement"}
	}
	req := &request{origin: r.Header.Get("Origin")}
	if err == nil {
		err = json.Unmarshal(body.Bytes(), req)
	}
	if err != nil {
		return nil, &refusedBody{http.StatusBadRequest, "the body is not a JSON request of the console: " + err.Error()}
	}
	return req, nil
}

// leadingToken returns request.Token from the beginning of a body, or "".
func leadingToken(start []byte) string {
	fields := json.NewDecoder(bytes.NewReader(start))
	for _, err := fields.Token(); err == nil; { // The first token is the opening brace.
		var name json.Token
		var value any
		if name, err = fields.Token(); err == nil {
			err = fields.Decode(&value)
		}
		if token, isText := value.(string); isText && name == "token" {
			return token
		}
	}
	return ""
}
