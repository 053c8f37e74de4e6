// Package a2a is the face through which A2A clients read the cards of agents
// from this node instead of from the agents, which may be slow or down.
//
// A client that gets the URL /a2a/NAME of this node finds the card where the
// protocol says, below that URL. Each card is served byte for byte, so that its
// signatures stay valid. Calls go to the agent itself, whose address is in the
// card. Only if replicas have registered their addresses, and the card is not
// signed, does each client get one of them as the main address.
package a2a

import (
	"errors"
	"hash/maphash"
	"strings"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/model/cardversion"
	"github.com/edgecache/edgecache/registry"
)

// MediaType is the type of cards in AI catalogues. Clients that read a card from
// its well-known path expect application/json.
const MediaType = "application/a2a-agent-card+json"

// Face returns the face.
func Face() face.Face {
	card := (&spreader{seed: maphash.MakeSeed()}).card
	return face.Face{Name: "a2a", Public: true, Routes: []face.Route{
		{Method: "GET", Pattern: "/a2a/{name}/.well-known/agent-card.json", Serve: card},
		{Method: "GET", Pattern: "/a2a/{name}/.well-known/agent.json", Serve: card}, // before A2A 0.3
	}}
}

func (s *spreader) card(c face.Call) error {
	out, err := c.Lookup(registry.KindAgent, "", c.Name())
	if err != nil {
		return unnamed(face.Hide(err))
	}
	c.SetHeader("Vary", "Accept, "+cardversion.Header)
	mediaType := ""
	if accept, _ := c.Header("Accept"); strings.Contains(accept, MediaType) {
		mediaType = MediaType
	}
	out.Record = s.choose(out.Record, c.ClientIP())
	protocol, _ := c.Header(cardversion.Header)
	return c.WriteDocument(out, cardversion.For(out.Record, protocol), mediaType)
}

// A failure is the error of a lookup whose name is only in its text.
type failure struct {
	text  string
	cause *registry.LookupError
}

func (f *failure) Error() string { return f.text }
func (f *failure) Unwrap() error { return f.cause }

// unnamed keeps the member "name" out of the problem for an agent that is out of order.
// A card has that member too, so a client that overlooks the status would see a card.
func unnamed(err error) error {
	l, ok := errors.AsType[*registry.LookupError](err)
	if !ok || errors.Is(err, registry.ErrNotFound) {
		return err
	}
	cause := *l
	cause.Name = ""
	return &failure{err.Error(), &cause}
}
