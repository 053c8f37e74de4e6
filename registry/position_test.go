package registry_test

import (
	"testing"

	"github.com/edgecache/edgecache/registry"
)

type plainJournal struct{}

func (plainJournal) Position() uint64 { return 7 }

func TestAMethodWithAPlainNumberServesForOneWithAPosition(t *testing.T) {
	if _, ok := any(plainJournal{}).(interface{ Position() registry.Position }); !ok {
		t.Error("a journal whose positions are of type uint64 does not fit")
	}
}
