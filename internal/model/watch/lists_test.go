package watch_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/internal/model/watch"
)

func TestAListThatHasNotChangedIsASignOfLife(t *testing.T) {
	var got [][]string
	put := watch.Lists(func(names []string) {
		got = append(got, slices.Clone(names))
		clear(names) // the receiver owns the list
	})
	for _, names := range [][]string{nil, {}, {"a"}, {"a"}, {"a", "b"}, nil} {
		put(names)
	}
	if want := [][]string{{}, nil, {"a"}, nil, {"a", "b"}, {}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}
