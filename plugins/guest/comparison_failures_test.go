package guest_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func TestFailuresCountNoMoreThanWasCompared(t *testing.T) {
	fails := func(name, request, why string) guest.Difference {
		return guest.Difference{Key: registry.Key{Name: name}, Request: request, Change: guest.ChangeFails, New: why}
	}
	for want, differences := range map[string][]guest.Difference{
		"fails for 2 of 2 names":    {fails("a", "", "as a record"), fails("b", "", "as a record"), fails("a", "", "through the filters")},
		"fails for 1 of 1 requests": {fails("a", "tag", "trap"), fails("", "list", "trap")},
		"fails in a call":           {fails("", "list", "trap")},
	} {
		c := guest.Comparison{Compared: 2, Requests: 1, Calls: []string{"list"}, Differences: differences}
		if got := c.Failures(); !strings.HasPrefix(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
