package nacos

import (
	"bytes"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/model/nacosmeta"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/registry"
)

// agentCard answers QueryAgentCardRequest.
func (c *call) agentCard(body []byte) (fields, error) {
	var q struct{ NamespaceID, AgentName, Version, RegistrationType string }
	if err := decode(body, &q); err != nil {
		return nil, err
	}
	if q.AgentName == "" {
		return nil, refuse(http.StatusBadRequest, "agentName is missing")
	}
	out, err := c.find(registry.KindAgent, q.NamespaceID, "", q.AgentName, registry.DefaultSelect)
	if errors.Is(err, registry.ErrNotFound) {
		return nil, refuse(http.StatusNotFound, "there is no agent %.200q", q.AgentName)
	} else if err != nil {
		return nil, err
	}
	rec, at := out.Record, registry.OwnDocument
	if q.Version != "" && q.Version != rec.Latest() {
		at = versionIndex(rec, q.Version) // without it, the record's own card may have that version
	}
	var card fields
	if err := c.readDocument(rec, at, &card); err != nil {
		return nil, err
	}
	if card == nil {
		return nil, refuse(http.StatusBadGateway, "the card of %.200q is null", q.AgentName)
	}
	latest := at == registry.OwnDocument
	if latest && !slices.Contains([]string{"", rec.Latest(), card.text("version")}, q.Version) {
		return nil, refuse(http.StatusNotFound, "the agent %.200q has no version %.100q", q.AgentName, q.Version)
	}
	registration := registrationOf(rec, at)
	asPublished := latest && addresses.Of(rec) == addresses.Fallback
	switch {
	case !c.places.isNacos(rec.Key.Registry):
		completeCard(card)
	case q.RegistrationType != "" && !strings.EqualFold(q.RegistrationType, registration) && !asPublished:
		if c.places.proxies(rec.Key.Registry) && c.unchanged(out) {
			return c.cardOfNacos(fields{"namespaceId": q.NamespaceID, "agentName": q.AgentName, "version": q.Version, "registrationType": q.RegistrationType})
		}
		return nil, refuse(http.StatusBadRequest, "the agent %.200q has the registrationType %s, and the node has only that card; "+
			"ask without a type, or set nacos.proxy on a node without filters", q.AgentName, registration)
	case registration == nacosmeta.ByService && !asPublished:
		rotate(card)
	}
	// The client files a card under its name, and tells only the listeners of that name.
	card["name"], card["registrationType"], card["latestVersion"] = q.AgentName, registration, latest
	return fields{"agentCardDetailInfo": card}, nil
}

// unchanged reports whether no filter has had a say in an answer. Nacos's own would bypass it.
func (c *call) unchanged(out *registry.Result) bool {
	doc, err := c.Document(out.Record, registry.OwnDocument)
	return len(out.Filters) == 0 && err == nil && bytes.Equal(doc, out.Record.Document)
}

// cardOfNacos lets Nacos answer a request for a card that the node does not hold.
func (c *call) cardOfNacos(request fields) (fields, error) {
	c.notePassing("QueryAgentCardRequest")
	a, err := c.forward(c.ctx, payload("QueryAgentCardRequest", request), access.Read)
	if err != nil {
		return nil, err
	}
	c.noteRelayed(codeOf(a))
	var said struct {
		Message             string
		AgentCardDetailInfo json.RawMessage
	}
	_ = json.Unmarshal(a.Body, &said) // codeOf says what is wrong with it
	if code := codeOf(a); code != codeSuccess {
		return nil, refuse(code, "Nacos says: %.300s", said.Message)
	}
	return fields{"agentCardDetailInfo": said.AgentCardDetailInfo}, nil
}

// versionIndex returns the index of a version in rec.Versions, or [registry.OwnDocument], which is -1.
func versionIndex(rec *registry.Record, version string) int {
	return slices.IndexFunc(rec.Versions, func(v registry.Version) bool { return v.Version == version })
}

// readDocument decodes a document as the caller may see it.
func (c *call) readDocument(rec *registry.Record, version int, into any) error {
	doc, err := c.Document(rec, version)
	if errors.Is(err, registry.ErrHiddenDocument) {
		return registry.ErrNotFound
	} else if errors.Is(err, registry.ErrNoDocument) { // its usual status would say that the name does not exist
		return refuse(http.StatusNotImplemented, "the registry %s has no document of %.200q; documents: true expected", rec.Key.Registry, rec.Key.Name)
	} else if err != nil {
		return err
	}
	decoder := json.NewDecoder(bytes.NewReader(doc))
	decoder.UseNumber()
	err = decoder.Decode(into)
	if field, ok := errors.AsType[*json.UnmarshalTypeError](err); err != nil && (!ok || field.Field == "") { // an odd field costs only itself
		return refuse(http.StatusBadGateway, "the document of %.200q cannot be read: %.200s", rec.Key.Name, err)
	}
	return nil
}

func registrationOf(rec *registry.Record, version int) string {
	if version == registry.OwnDocument {
		version = versionIndex(rec, rec.Latest())
	}
	if version >= 0 {
		if said, ok := rec.Versions[version].Metadata.Get(nacosmeta.Registration); ok {
			return said
		}
	}
	if addresses.Of(rec) != "" {
		return nacosmeta.ByService
	}
	return nacosmeta.ByURL
}

// rotate makes a random replica the main address, as Nacos does in each answer.
func rotate(card fields) {
	replicas := slices.DeleteFunc(objects(card["additionalInterfaces"]), func(i fields) bool {
		return !strings.EqualFold(i.text("transport"), card.text("preferredTransport"))
	})
	if slices.ContainsFunc(replicas, func(i fields) bool { return i.text("url") == card.text("url") }) {
		card["url"] = replicas[rand.IntN(len(replicas))]["url"]
	}
}
