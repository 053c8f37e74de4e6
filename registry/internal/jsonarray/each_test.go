package jsonarray_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/internal/jsonarray"
)

func TestAnOddElementCostsOnlyItself(t *testing.T) {
	const data = " [ 1 ,\n\"two\",3]\n"
	var got []string
	err := jsonarray.Each([]byte(data), func(i int, at registry.Span, n *int, wrong error) {
		got = append(got, fmt.Sprint(i, " <", data[at.Off:at.Off+at.Len], "> ", *n, wrong != nil))
	})
	if want := []string{"0 <1> 1 false", `1 <"two"> 0 true`, "2 <3> 3 false"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestWhatIsNoWholeArrayIsAnError(t *testing.T) {
	for data, want := range map[string]string{
		"": "unexpected EOF", "[1": "unexpected EOF", "[1,": "element 1: unexpected EOF", "[1,x]": "element 1: invalid character",
		"{}": "a JSON array expected, found {", "null": "a JSON array expected", "[] []": "something follows",
	} {
		err := jsonarray.Each([]byte(data), func(int, registry.Span, *int, error) {})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", data, err, want)
		}
	}
}

func FuzzEach(f *testing.F) {
	f.Add([]byte(` [ {"a":[1]} , "b",null ] `))
	f.Fuzz(func(t *testing.T, data []byte) {
		err := jsonarray.Each(data, func(_ int, at registry.Span, e *json.RawMessage, _ error) {
			if got := data[at.Off : at.Off+at.Len]; string(got) != string(*e) {
				t.Errorf("the span of %q has %q", *e, got)
			}
		})
		if err == nil && !json.Valid(data) && len(data) < 10000 { // Valid limits the depth of the whole, and Each that of an element
			t.Errorf("%q is accepted", data)
		}
	})
}
