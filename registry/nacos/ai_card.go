package nacos

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/model/nacosmeta"
)

// An agentCard is what the adapter reads of a card in Nacos.
type agentCard struct {
	Version, RegistrationType                 string
	URL, PreferredTransport                   string
	AdditionalInterfaces, SupportedInterfaces []json.RawMessage
}

// An agentInterface is one address in a card, in the form of A2A 0.3, 1.0 or both.
type agentInterface struct {
	URL, ProtocolVersion       json.RawMessage
	Transport, ProtocolBinding string
}

func interfaceOf(raw []byte) (i agentInterface) {
	_ = unmarshal(raw, &i) // what is no object has no fields
	return i
}

func (i agentInterface) speaks(transport string) bool {
	return i.URL != nil && strings.EqualFold(cmp.Or(i.Transport, i.ProtocolBinding), transport)
}

func (c *agentCard) interfaces() []json.RawMessage {
	if len(c.AdditionalInterfaces) > 0 {
		return c.AdditionalInterfaces
	}
	return c.SupportedInterfaces
}

// mayBeRegistered reports whether the card looks like one with registered addresses,
// of which the main address is one.
func (c *agentCard) mayBeRegistered() bool {
	return c.RegistrationType == nacosmeta.ByService && slices.ContainsFunc(c.interfaces(), func(raw json.RawMessage) bool {
		var at string
		return json.Unmarshal(interfaceOf(raw).URL, &at) == nil && (c.URL == "" || at == c.URL)
	})
}

// A replica is an instance that has registered an address of an agent.
type replica struct {
	IP   string
	Port int
}

// names reports whether the card has the address of a replica.
func (c *agentCard) names(r replica) bool {
	return slices.ContainsFunc(c.interfaces(), func(raw json.RawMessage) bool {
		var at string
		_ = json.Unmarshal(interfaceOf(raw).URL, &at) // what is no text names no host
		u, err := url.Parse(at)
		return err == nil && u.Hostname() == strings.Trim(r.IP, "[]") && (u.Port() == "" || u.Port() == strconv.Itoa(r.Port))
	})
}

// cardOf returns an agent's card without what Nacos adds to it.
//
// Nacos lists registered addresses in no order, and calls another of them the main
// one in each answer. Here the choice is always the same, so that a card changes only
// when the agent does, and is the same on all nodes.
func cardOf(e edition) []byte {
	var card agentCard
	registered := unmarshal(e.body, &card) == nil && !e.unregistered && card.mayBeRegistered()
	additional, _ := sortedInterfaces(card.AdditionalInterfaces, "")
	supported, _ := sortedInterfaces(card.SupportedInterfaces, card.PreferredTransport)
	_, main := sortedInterfaces(card.interfaces(), card.PreferredTransport)
	chosen := map[string][]byte{"additionalInterfaces": additional, "supportedInterfaces": supported}
	if main.speaks(card.PreferredTransport) {
		chosen["url"], chosen["protocolVersion"] = main.URL, main.ProtocolVersion
	}
	return edited(e.body, func(key string, value []byte) []byte {
		switch {
		case key == "registrationType", key == "latestVersion":
			return nil
		case registered && chosen[key] != nil && string(chosen[key]) != "null":
			return chosen[key]
		}
		return value
	})
}

// sortedInterfaces returns the JSON of a sorted list, and its first element. Those
// with the preferred transport come first. The JSON is nil for an empty list.
func sortedInterfaces(list []json.RawMessage, preferred string) ([]byte, agentInterface) {
	var first, rest []json.RawMessage
	for _, raw := range slices.SortedFunc(slices.Values(list), func(a, b json.RawMessage) int { return bytes.Compare(a, b) }) {
		if interfaceOf(raw).speaks(preferred) {
			first = append(first, raw)
		} else {
			rest = append(rest, raw)
		}
	}
	first = append(first, rest...)
	sorted, err := marshal(first)
	if err != nil || len(first) == 0 {
		return nil, agentInterface{}
	}
	return withoutNulls(sorted), interfaceOf(first[0])
}
