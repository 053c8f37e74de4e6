package consul

// ParseHealth is exported for fuzzing.
var ParseHealth = parseHealth

// HoldPlaces takes for good all places that the source's agents have for blocking
// queries.
func HoldPlaces(s *Source) {
	for _, a := range s.agents {
		a.begun.Do(func() {})
		for range firstWatches {
			<-a.watches.free
		}
	}
}
