package placement

import "time"

// A Need is what a replica wants of an offered response.
type Need uint8

// The needs of a replica.
const (
	Nothing Need = iota // its own copy is as good
	Head                // it has the body, but the other copy has a newer head, or was confirmed much later
	Whole
	Purge // its own copy must be purged first, or its leaves would never hear of the implicit purge
)

// Decide compares an offer with the replica's own copy, which may be nil. lag is from [Lag].
func Decide(own *Offer, offered Offer, lag time.Duration) Need {
	switch {
	case own == nil:
		return Whole
	case own.Age <= offered.Age:
		return Nothing
	case offered.ImpliesPurge && !own.ImpliesPurge:
		return Purge
	case own.Content != offered.Content:
		return Whole
	case own.Head != offered.Head, own.Age-offered.Age > lag/2, own.Invalidated && !offered.Invalidated:
		return Head
	}
	return Nothing
}

// AreVariants reports whether two responses of one name are for different clients, so that a replica needs both.
func AreVariants(a, b Offer) bool { return a.Vary == b.Vary && a.Selection != b.Selection }

// Lag returns how often the replicas hear that the origin has confirmed a response which may be served
// up to a certain age. Without a TTL each request confirms it.
func Lag(servedUpTo time.Duration) time.Duration {
	return min(max(servedUpTo/8, time.Second), time.Hour)
}
