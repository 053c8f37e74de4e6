package httpjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/edgecache/edgecache/registry/fetch"
	"github.com/edgecache/edgecache/textfile"
)

// checkJSON returns the body in UTF-8 without a byte order mark, because web
// servers send files just as an editor saved them. If the body is not JSON, the
// error says why.
func checkJSON(body []byte, mediaType string) (json.RawMessage, error) {
	body, err := textfile.Decode(body)
	switch {
	case err != nil:
		return nil, fmt.Errorf("body: %w", err)
	case len(bytes.TrimSpace(body)) == 0:
		return nil, errors.New("body is empty, JSON expected")
	case !json.Valid(body):
		var v any
		err := json.Unmarshal(body, &v)
		return nil, fmt.Errorf("body of type %q is not JSON: %w", mediaType, err)
	}
	return body, nil
}

// checkList is like checkJSON, but takes strings that are not UTF-8, which cost only their items.
func checkList(resp *fetch.Response) (json.RawMessage, error) {
	if json.Valid(resp.Body) {
		return resp.Body, nil
	}
	return checkJSON(resp.Body, resp.MediaType)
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
