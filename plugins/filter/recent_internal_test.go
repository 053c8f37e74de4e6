package filter

import "testing"

func TestWhatCameOnceIsNotRemembered(t *testing.T) {
	r, e, other := new(recent), &entryFrame{version: 1}, &entryFrame{version: 2}
	k := keyStart.string("eu-1a")
	if r.again(k, e) || !r.again(k, e) || r.again(k, other) {
		t.Error("a request is remembered the first time, or not the second, or for another record")
	}
}

func TestSomeRequestsAreRememberedIfFarTooManyComeInTurn(t *testing.T) {
	r, e, found := new(recent), &entryFrame{}, 0
	for range 2 {
		for n := range uint64(12 * len(r.places)) {
			if r.again(keyStart.mix(n), e) {
				found++
			}
		}
	}
	if found < len(r.places)/8 {
		t.Errorf("%d requests were remembered in %d places", found, len(r.places))
	}
}
