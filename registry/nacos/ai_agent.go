package nacos

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/model/nacosmeta"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/agentcard"
)

// versionsPause is how long a user who may not list an agent's versions is taken
// for one who may not. Each refusal costs a login.
const versionsPause = 5 * time.Minute

// agentEditions returns the versions of an agent. Only the admin API lists them.
// Users without a right to it get the latest.
func (c *Catalog) agentEditions(ctx context.Context, name string, latest json.RawMessage) ([]edition, error) {
	var card agentCard
	if err := unmarshal(latest, &card); err != nil {
		return nil, c.unreadable(name, err)
	}
	unregistered, err := c.unregistered(ctx, name, &card, latest)
	if err != nil {
		return nil, c.ofOne(name, err)
	}
	own := edition{version: card.Version, latest: true, body: latest, unregistered: unregistered}
	if time.Now().UnixNano() < c.versionsAt.Load() {
		return []edition{own}, nil
	}
	var listed []struct{ Version, UpdatedAt string }
	query := url.Values{"namespaceId": {c.options.Namespace}, c.kind.nameKey: {name}}
	err = c.client.getJSON(ctx, c.kind.admin+"/version/list", query, true, &listed)
	switch {
	case isForbidden(err):
		c.versionsAt.Store(time.Now().Add(versionsPause).UnixNano())
		return []edition{own}, nil
	case errors.Is(err, registry.ErrNotFound) || refusesName(err):
		return []edition{own}, nil
	case err != nil:
		return nil, c.ofOne(name, err)
	}
	var editions []edition
	for _, v := range listed {
		editions = append(editions, edition{version: v.Version, updated: v.UpdatedAt})
	}
	return withLatest(editions, own), nil
}

// withLatest puts the latest version, which was asked for first, among the
// others.
func withLatest(editions []edition, latest edition) []edition {
	at := slices.IndexFunc(editions, func(e edition) bool { return e.version == latest.version })
	if at < 0 {
		return append(editions, latest)
	}
	latest.updated = editions[at].updated
	editions[at] = latest
	return editions
}

// agentRecord returns the record of an agent. Its documents are the cards without
// what Nacos has added.
func (*Catalog) agentRecord(name string, editions []edition) (*registry.Record, error) {
	var rec *registry.Record
	var versions []registry.Version
	for _, e := range slices.Backward(editions) {
		card := cardOf(e)
		v := registry.Version{Version: e.version, Document: card, MediaType: agentcard.MediaType}
		v.Metadata = registry.Metadata{{Key: nacosmeta.Registration, Value: nacosmeta.ByURL}}
		if agentRegisters(e.body) {
			v.Metadata[0].Value = nacosmeta.ByService
		}
		if at, err := time.Parse(time.RFC3339, e.updated); err == nil {
			v.Updated = at.UnixMilli()
		}
		if e.latest {
			v.Labels = []string{registry.LabelLatest}
			var err error
			if rec, err = agentcard.Record(name, card); err != nil {
				return nil, err
			}
			if e.unregistered {
				addresses.Fallback.Set(rec)
			} else if agentRegisters(e.body) {
				addresses.Registered.Set(rec)
			}
		}
		if e.version != "" {
			versions = append(versions, v)
		}
	}
	rec.Versions = versions
	return rec, nil
}

// agentRegisters reports whether a version of an agent has addresses that its
// instances register.
func agentRegisters(body []byte) bool {
	var card agentCard
	return unmarshal(body, &card) == nil && card.RegistrationType == nacosmeta.ByService
}

// unregistered reports whether an agent should have registered addresses and has
// none, as after a restart of Nacos. Nacos then gives the card as it was published,
// and does not say so.
func (c *Catalog) unregistered(ctx context.Context, name string, card *agentCard, body []byte) (bool, error) {
	if !card.mayBeRegistered() {
		return card.RegistrationType == nacosmeta.ByService, nil
	}
	published, err := c.ask(ctx, subject{name: name, version: card.Version, published: true})
	if err != nil || !bytes.Equal(withoutNulls(published), withoutNulls(body)) {
		return false, unlessUnsupported(err)
	}
	// The only instance may have registered the address that it has published. Others may be of other versions.
	answered := false
	for _, srv := range endpointsOf(name, card.Version) {
		st, err := c.source.ask(ctx, srv)
		if unlessUnsupported(err) != nil {
			return false, err
		}
		if err != nil {
			continue // this Nacos may use another of the names
		}
		answered = true
		var replicas []replica
		if json.Unmarshal(st.hosts, &replicas) != nil || slices.ContainsFunc(replicas, card.names) {
			return false, nil
		}
	}
	return answered, nil
}

// unlessUnsupported returns nil if an error says that the server does not have what
// was asked for, or not for this user.
func unlessUnsupported(err error) error {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if errors.Is(err, registry.ErrNotFound) || isForbidden(err) || refusesName(err) || ok && up.Status == http.StatusNotFound {
		return nil
	}
	return err
}
