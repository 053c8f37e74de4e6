// Package agentcard makes records from the cards of A2A agents. It reads cards
// of version 0.3 and of version 1.0 into one model, and also cards that have the
// fields of both.
//
// Cards are often signed, so a record keeps the bytes of its card as they are.
package agentcard

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// MediaType is the media type of the documents of a record.
const MediaType = "application/json"

// These are the keys of a record's metadata. A key without a value is left out.
const (
	Title           = "title" // the name that the card gives the agent
	Description     = "description"
	Provider        = "provider"         // the organization
	Skills          = "skills"           // their ids, separated by commas
	ProtocolVersion = "protocol_version" // of the preferred interface, like 1.0; every instance has its own, too
	Signed          = "signed"           // "true" if the card has signatures
	Identifier      = "identifier"       // the publisher's, exactly as a catalogue has it; the adapter sets it
	URL             = "url"              // where the card was read; the adapter sets it
)

// Record returns the record of an agent under the given name. Its instances are
// the agent's interfaces, the preferred one first. Its document is the card
// itself, whose bytes it aliases. Parts that cannot be read become data errors of the
// record. An error says why the bytes are no agent card at all.
func Record(name string, card []byte) (*registry.Record, error) {
	r := &registry.Record{Key: registry.Key{Name: name}, Document: card, MediaType: MediaType, Wishes: registry.NoWishes}
	c := object{dataErrors: &r.DataErrors}
	if err := json.Unmarshal(card, &c.members); err != nil {
		return nil, fmt.Errorf("no agent card: a JSON object expected: %w", err)
	}
	interfaces := c.interfaces()
	unread := len(r.DataErrors) > 0
	version := c.text("version")
	for at, i := range interfaces {
		in, err := i.instance(at, version)
		if err != nil {
			i.in.dataError("url", err)
			continue
		}
		r.Instances = append(r.Instances, in)
	}
	r.Metadata = c.metadata(interfaces)
	if _, named := r.Metadata.Get(Title); !named && len(interfaces) == 0 {
		return nil, errors.New("no agent card: it has neither a name nor an interface")
	}
	if len(interfaces) == 0 && !unread {
		r.DataErrors = nil // with data errors it would count as an agent whose interfaces cannot be read
	}
	if version != "" {
		r.Versions = []registry.Version{{
			Version: version, Labels: []string{registry.LabelLatest}, Document: card, MediaType: MediaType,
		}}
	}
	return r, nil
}

func (c object) metadata(interfaces []iface) registry.Metadata {
	var skills []string
	for _, skill := range c.objects("skills") {
		if id := skill.text("id"); id != "" {
			skills = append(skills, id)
		}
	}
	m := map[string]string{
		Title: c.text("name"), Description: c.text("description"), Provider: c.object("provider").text("organization"),
		Skills: strings.Join(skills, ","),
	}
	if len(interfaces) > 0 {
		m[ProtocolVersion] = interfaces[0].version
	}
	if c.filled("signatures") {
		m[Signed] = "true"
	}
	for key, value := range m {
		if value == "" {
			delete(m, key)
		}
	}
	return registry.MetadataOf(m)
}
