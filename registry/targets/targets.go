// Package targets reads target groups in the form of Prometheus, from file_sd
// and from HTTP service discovery.
package targets

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/registry"
)

// serviceLabels are the labels that may name the service of a group. The first
// one that is not empty names it, and the others are metadata.
var serviceLabels = []string{"__meta_edgecache_service", "service", "job"}

// schemeLabel is the label with the protocol of the targets.
const schemeLabel = "__scheme__"

// A Group is one target group.
type Group struct {
	Service    string            // "": no label names it
	Label      string            // the label that names the service
	Labels     map[string]string // without empty ones
	Targets    []Target
	Raw        json.RawMessage
	DataErrors []registry.DataError // targets that cannot be read
}

// Instances returns an instance for each target, whose id is the target's text. The labels become
// its metadata, except for the one that is named.
func (g *Group) Instances(without string) []registry.Instance {
	labels := maps.Clone(g.Labels)
	delete(labels, without)
	delete(labels, addresses.TargetKey) // Prometheus replaces that label by the target
	shared := registry.MetadataOf(labels)
	list := make([]registry.Instance, len(g.Targets))
	for i, t := range g.Targets {
		list[i] = registry.Instance{ID: t.Text, Endpoints: []registry.Endpoint{t.Endpoint}, Weight: registry.DefaultWeight, Metadata: shared}
		if t.Text != addresses.Text(t.Endpoint) {
			labels[addresses.TargetKey] = t.Text
			list[i].Metadata = registry.MetadataOf(labels)
		}
	}
	return list
}

// A Target is one address of a group.
type Target struct {
	Text string // the target as it is written in the group
	registry.Endpoint
}

// Read reads a list of target groups, or a single one. It leaves out a group
// that cannot be read, and returns a data error for it. It returns an error only if
// the whole list cannot be read.
func Read(data []byte) (groups []Group, dataErrors []registry.DataError, err error) {
	var raws []json.RawMessage
	switch trimmed := strings.TrimLeft(string(data[:min(len(data), 64)]), " \t\r\n"); {
	case strings.HasPrefix(trimmed, "{"):
		raws = []json.RawMessage{data}
	default:
		if err := json.Unmarshal(data, &raws); err != nil {
			return nil, nil, errors.New(`a list of target groups expected, as in [{"targets": ["10.0.0.1:9100"], "labels": {"job": "node"}}]`)
		}
	}
	groups = make([]Group, 0, len(raws))
	for i, raw := range raws {
		g, err := readGroup(raw, fmt.Sprintf("[%d]", i))
		if err != nil {
			dataErrors = append(dataErrors, registry.DataError{Where: fmt.Sprintf("[%d]", i), Err: err})
			continue
		}
		groups = append(groups, g)
	}
	return groups, dataErrors, nil
}

func readGroup(raw json.RawMessage, where string) (Group, error) {
	g := Group{Raw: raw}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(raw, &fields); err != nil || fields == nil {
		return g, errors.New("an object with targets and labels expected")
	}
	var targets, labels json.RawMessage
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch name {
		case "targets":
			targets = fields[name]
		case "labels":
			labels = fields[name]
		default:
			return g, fmt.Errorf("%s: unknown field; targets and labels are known", name)
		}
	}
	if err := g.readLabels(labels); err != nil {
		return g, err
	}
	return g, g.readTargets(targets, where)
}

// readLabels reads labels as Prometheus does. A value without quotes keeps its
// text, and an empty label is the same as none.
func (g *Group) readLabels(data json.RawMessage) error {
	var raws map[string]json.RawMessage
	if len(data) > 0 && json.Unmarshal(data, &raws) != nil {
		return errors.New("labels: names and texts expected")
	}
	g.Labels = make(map[string]string, len(raws))
	for name, raw := range raws {
		value, err := textOf(raw)
		if err != nil {
			return fmt.Errorf("labels.%s: %w", name, err)
		}
		if value != "" {
			g.Labels[name] = value
		}
	}
	for _, label := range serviceLabels {
		name, ok := g.Labels[label]
		if !ok {
			continue
		}
		if err := registry.CheckName(name); err != nil {
			return fmt.Errorf("labels.%s: %w", label, err)
		}
		g.Service, g.Label = name, label
		return nil
	}
	return nil
}

// textOf returns a string, number or boolean as it is written. An object or a
// list is an error.
func textOf(raw json.RawMessage) (string, error) {
	switch raw[0] {
	case '{', '[':
		return "", errors.New("a text expected")
	case '"':
		var text string
		err := json.Unmarshal(raw, &text)
		return text, err
	case 'n':
		return "", nil
	}
	return string(raw), nil
}

func (g *Group) readTargets(data json.RawMessage, where string) error {
	var raws []json.RawMessage
	if len(data) > 0 && json.Unmarshal(data, &raws) != nil {
		return errors.New("targets: a list expected, as in [\"10.0.0.1:9100\"]")
	}
	for i, raw := range raws {
		target, err := textOf(raw)
		var endpoint registry.Endpoint
		if target = strings.TrimSpace(target); err == nil {
			endpoint, err = Endpoint(withoutPath(target))
		}
		if err != nil {
			g.DataErrors = append(g.DataErrors, registry.DataError{Where: fmt.Sprintf("%s.targets[%d]", where, i), Err: err})
			continue
		}
		if scheme := g.Labels[schemeLabel]; scheme != "" && endpoint.URL == "" {
			endpoint.Protocol, endpoint.TLS = scheme, scheme == "https"
		}
		g.Targets = append(g.Targets, Target{target, endpoint})
	}
	return nil
}

// withoutPath returns the host and the port of a target such as shop.example/health, which
// the blackbox exporter takes for a URL. It returns any other target as it is.
func withoutPath(target string) string {
	if host, _, _ := strings.Cut(target, "/"); host != "" && !strings.Contains(target, "://") {
		return host
	}
	return target
}

// Endpoint reads a target: host:port, [v6]:port, a host alone, or the URL of a
// probe.
func Endpoint(target string) (registry.Endpoint, error) {
	target = strings.TrimSpace(target)
	if strings.Contains(target, "://") {
		return endpointOfURL(target)
	}
	if addr, err := netip.ParseAddr(strings.Trim(target, "[]")); err == nil {
		return registry.Endpoint{Address: addr.String()}, nil
	}
	host, port := target, ""
	if strings.ContainsAny(target, ":[]") {
		var err error
		if host, port, err = net.SplitHostPort(target); err != nil {
			return registry.Endpoint{}, fmt.Errorf("%q: host:port or a URL expected", target)
		}
	}
	if host == "" || strings.ContainsAny(host, "/ \t\r\n?#@,") {
		return registry.Endpoint{}, fmt.Errorf("%q: host:port or a URL expected", target)
	}
	if port == "" {
		return registry.Endpoint{Address: host}, nil
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return registry.Endpoint{}, fmt.Errorf("%q: a port from 0 to 65535 expected", target)
	}
	return registry.Endpoint{Address: host, Port: uint16(n)}, nil
}

func endpointOfURL(target string) (registry.Endpoint, error) {
	u, err := url.Parse(target)
	if err != nil || u.Hostname() == "" {
		return registry.Endpoint{}, fmt.Errorf("%q: a URL with a host expected", target)
	}
	e := registry.Endpoint{URL: target, Address: u.Hostname(), Protocol: strings.ToLower(u.Scheme), TLS: strings.EqualFold(u.Scheme, "https")}
	if port := u.Port(); port != "" {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil {
			return registry.Endpoint{}, fmt.Errorf("%q: a port from 0 to 65535 expected", target)
		}
		e.Port = uint16(n)
	} else {
		e.Port = map[string]uint16{"http": 80, "https": 443}[e.Protocol]
	}
	return e, nil
}
