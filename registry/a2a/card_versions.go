package a2a

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/model/cardversion"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// getCards asks for a card as a client of A2A 0.3 does, which sends no version. If the agent
// refuses that, or says that its card depends on the version, it also asks as a client of 1.0.
// In the other order, an agent that omits Vary would leave the older clients without their card.
// newer is nil unless the agent has two cards.
func (s *Source) getCards(ctx context.Context, a *agent, at place, r fetch.Request, have *registry.Record) (card, newer *fetch.Response, err error) {
	get := func() (*fetch.Response, error) { return s.get(ctx, at, a.credentials, maxCard, r) }
	card, err = get()
	varies := card != nil && httpguts.HeaderValuesContainsToken(card.Header.Values("Vary"), cardversion.Header)
	if !varies && !refusesVersion(err) {
		return card, nil, err
	}
	r.ETag, r.LastModified = "", "" // the validator of one card says nothing about the other
	if errors.Is(err, registry.ErrNotModified) {
		if card, err = get(); err != nil {
			return nil, nil, err
		}
	}
	r.Header.Set(cardversion.Header, cardversion.Newer)
	newer, newerErr := get()
	hadTwo := have != nil && cardversion.For(have, cardversion.Newer) != registry.OwnDocument
	switch {
	case err != nil:
		card, newer, err = newer, nil, newerErr
	case newerErr == nil:
		card.Wishes.NoStore = card.Wishes.NoStore || newer.Wishes.NoStore
	case hadTwo && !refusesVersion(newerErr) && !errors.Is(newerErr, registry.ErrNotFound):
		return nil, nil, newerErr // the cache keeps both cards
	default:
		newer = nil
	}
	if card != nil {
		card.ETag, card.LastModified = "", ""
	}
	if newer != nil && slices.Equal(newer.Body, card.Body) {
		newer = nil
	}
	return card, newer, err
}

func refusesVersion(err error) bool {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	return ok && (up.Status == http.StatusBadRequest || up.Status == http.StatusNotAcceptable)
}
