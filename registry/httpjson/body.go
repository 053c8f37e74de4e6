package httpjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry/fetch"
)

// checkList returns the body without a byte order mark, because web servers send files just as
// an editor saved them. If the body is not JSON, the error says why. It takes strings that are
// not UTF-8, which cost only their items.
func checkList(resp *fetch.Response) (json.RawMessage, error) {
	body := textfile.Decode(resp.Body)
	switch {
	case len(bytes.TrimSpace(body)) == 0:
		return nil, errors.New("body is empty, JSON expected")
	case !json.Valid(body):
		var v any
		err := json.Unmarshal(body, &v)
		return nil, fmt.Errorf("body of type %q is not JSON: %w", resp.MediaType, err)
	}
	return body, nil
}

// checkJSON is like checkList, but refuses a body that is not UTF-8.
func checkJSON(body []byte, mediaType string) (json.RawMessage, error) {
	text, err := checkList(&fetch.Response{Body: body, MediaType: mediaType})
	if err == nil && !utf8.Valid(text) {
		return nil, errors.New("body is not UTF-8")
	}
	return text, err
}

// A notJSON is the error of [isJSON].
type notJSON struct{ error }

// isJSON returns an error unless the body of an answer is JSON.
func isJSON(resp *fetch.Response) error {
	if _, err := checkList(resp); err != nil {
		return notJSON{err}
	}
	return nil
}
