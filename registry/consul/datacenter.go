package consul

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/registry/fetch"
)

// Datacenter asks for the datacenter of the agent. Consul lists datacenters by
// their distance, so its own comes first. Unlike the agent's description of
// itself, that list needs no rights.
func (s *Source) Datacenter(ctx context.Context) (string, error) {
	resp, err := s.client.Get(ctx, fetch.Request{Path: "/v1/catalog/datacenters", Timeout: s.options.Timeout, Exists: true})
	if err != nil {
		return "", err
	}
	var names []string
	if json.Unmarshal(resp.Body, &names) != nil || len(names) == 0 {
		return "", s.unreadable(errors.New("datacenters: a list of names expected"))
	}
	if err := datacenter.Check(names[0]); err != nil {
		return "", s.unreadable(fmt.Errorf("datacenter: %w", err))
	}
	return names[0], nil
}
