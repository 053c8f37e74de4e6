package main

import (
	"errors"
	"slices"
	"testing"
)

func TestLaterFiltersOfAUnitTakeCallsAway(t *testing.T) {
	groups := map[string]string{"@service": "@service\n    # Usual calls\n    @io\n    chown\n", "@io": "@io\n    read\n", "@root": "@root\n    chown\n    reboot\n"}
	list := func(group string) ([]byte, error) {
		if groups[group] == "" {
			return nil, errors.New("no such group")
		}
		return []byte(groups[group]), nil
	}
	got, err := allowedCalls("# SystemCallFilter=mount\nSystemCallFilter=@service mincore\nSystemCallFilter=~@root\n", list)
	if want := []string{"mincore", "read"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if got, err := allowedCalls("SystemCallFilter=@other\n", list); err == nil {
		t.Errorf("an unknown group gives %q", got)
	}
}
