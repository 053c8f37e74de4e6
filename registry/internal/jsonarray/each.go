// Package jsonarray reads a JSON array element by element, so that one odd element
// costs only itself.
package jsonarray

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/edgecache/edgecache/registry"
)

// Each calls yield for each element of a JSON array that fills the data. If an
// element is not a T, wrong says why. Each returns an error if the data are not
// such an array, or are cut short.
func Each[T any](data []byte, yield func(i int, at registry.Span, e *T, wrong error)) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	t, err := dec.Token()
	if err != nil {
		return fmt.Errorf("a JSON array expected: %w", cut(err))
	}
	if t != json.Delim('[') {
		return fmt.Errorf("a JSON array expected, found %.40v", t)
	}
	for i := 0; dec.More(); i++ {
		var e T
		from := dec.InputOffset()
		err := dec.Decode(&e)
		if _, odd := errors.AsType[*json.UnmarshalTypeError](err); err != nil && !odd {
			return fmt.Errorf("element %d: %w", i, cut(err))
		}
		to := dec.InputOffset()
		length := len(bytes.TrimLeft(data[from:to], " \t\r\n,"))
		yield(i, registry.Span{Off: uint32(int(to) - length), Len: uint32(length)}, &e, err)
	}
	if _, err := dec.Token(); err != nil {
		return cut(err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("something follows the JSON array")
	}
	return nil
}

// cut makes clear that the data ended too early.
func cut(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
