package registry_test

import (
	"context"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestACopyKeepsTheTimeOfItsConfirmation(t *testing.T) {
	confirmed := time.Now().Add(-time.Hour)
	call, meter := registry.MeterAge(t.Context())
	if !registry.AgedSince(call, confirmed) || !meter.Read().Asked.Equal(confirmed) {
		t.Errorf("confirmed at %s, want %s", meter.Read().Asked, confirmed)
	}
}

func TestASourceLearnsWhetherItsAgeCounts(t *testing.T) {
	if registry.Aged(t.Context(), time.Hour) {
		t.Error("a caller that never asked for the age takes it into account")
	}
	call, age := registry.Aging(t.Context())
	if age() != 0 {
		t.Errorf("an answer without a copy is %s old", age())
	}
	inner, cancel := context.WithCancel(call)
	defer cancel()
	if !registry.Aged(inner, time.Hour) || age() != time.Hour {
		t.Errorf("the answer is %s old, want an hour", age())
	}
	if registry.Aged(inner, -time.Second); age() != 0 {
		t.Errorf("a copy from the future is %s old, want 0", age())
	}
}
