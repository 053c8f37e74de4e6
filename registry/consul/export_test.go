package consul

import "time"

// ParseHealth is exported for fuzzing.
var ParseHealth = parseHealth

// HoldPlaces takes for good all places that the source's agents have for blocking
// queries.
func HoldPlaces(s *Source) {
	for _, a := range s.agents {
		a.begun.Do(func() {})
		for range a.watches.size.Load() {
			<-a.watches.free
		}
	}
}

// EndPause lets the next call of ListChanges read the dump, if it has a reason to.
func EndPause(s *Source) { s.compared.next = time.Now() }
