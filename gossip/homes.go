package gossip

import "context"

// hosting is a [Local] that keeps the responses of which it is a home.
type hosting interface {
	TakeOffers(ctx context.Context, member uint64, offers []byte) []byte
}

// OfferTo is [Node.Call] for the cache of a member that has announced its disk.
func (n *Node) OfferTo(ctx context.Context, member uint64, offers []byte) ([]byte, error) {
	return n.call(ctx, kindOffers, member, offers)
}
