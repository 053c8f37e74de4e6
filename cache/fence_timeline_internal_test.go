package cache

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestManyInvalidationsDoNotMakeAnOldOneRecent(t *testing.T) {
	var line timeline
	line.note(1, 0)
	const each = 100 * time.Millisecond
	now, position := time.Hour, registry.Position(1)
	for ; now < 2*time.Hour; now += each {
		position++
		line.note(position, now)
	}
	if len(line.stretches) > maxStretches {
		t.Errorf("%d stretches", len(line.stretches))
	}
	if got := line.asOf(time.Minute, position); got != 1 {
		t.Errorf("an answer from after the first invalidation has the position %d, want 1", got)
	}
	for _, age := range []time.Duration{time.Second, time.Minute, 30 * time.Minute} {
		if behind := position - line.asOf(now-age, position); behind < uint64(age/each) || behind > 2*uint64(age/each) {
			t.Errorf("%d invalidations count against an answer of the age %s, and %d came", behind, age, age/each)
		}
	}
}
