package endpoint

import (
	"errors"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

var lookupServiceSpec = spec{
	name: "lookup_service", title: "Look up a service", required: "name",
	description: "Gives the addresses of a service's instances, by its exact name in a service registry such as Consul, Kubernetes or Nacos.",
	properties: `{
		"name": {"type": "string"},
		"registry": {"type": "string", "description": "ask only this registry"},
		"health": {"type": "string", "enum": ["passing", "warning", "any"], "default": "passing", "description": "the worst health to include"},
		"tags": {"type": "array", "items": {"type": "string"}, "maxItems": 32, "description": "an instance must have all"},
		"version": {"type": "string"},
		"zone": {"type": "string"},
		"limit": {"type": "integer", "minimum": 1, "maximum": 200, "default": 20}}`,
}

var worstHealth = map[string]registry.Health{"passing": registry.HealthPassing, "warning": registry.HealthWarning, "any": registry.HealthMaintenance}

type serviceQuestion struct {
	Name     string   `json:"name"`
	Registry string   `json:"registry"`
	Health   string   `json:"health"`
	Tags     []string `json:"tags"`
	Version  string   `json:"version"`
	Zone     string   `json:"zone"`
	Limit    int      `json:"limit"`
}

type service struct {
	Name      string     `json:"name"`
	Registry  string     `json:"registry"`
	Instances []instance `json:"instances"`
	Total     int        `json:"total" jsonschema:"how many instances match, also beyond limit"`
	Partial   bool       `json:"partial,omitempty" jsonschema:"a registry that may know more has failed"`
	freshness
}

type instance struct {
	Address  string   `json:"address"`
	Port     int      `json:"port,omitempty"`
	Protocol string   `json:"protocol,omitempty"`
	TLS      bool     `json:"tls,omitempty"`
	URL      string   `json:"url,omitempty"`
	Health   string   `json:"health"`
	Weight   *float64 `json:"weight,omitempty" jsonschema:"1 if absent; 0 takes no traffic"`
	Priority int      `json:"priority,omitempty" jsonschema:"lower first"`
	Version  string   `json:"version,omitempty"`
	Zone     string   `json:"zone,omitempty"`
	Tags     []string `json:"tags,omitempty"`
}

// mostTags limits the tags of an instance, in bytes. Proxies keep whole configurations there.
const mostTags = 256

func lookupService(c face.Call, in serviceQuestion) (service, error) {
	if err := checkName(in.Name); err != nil {
		return service{}, err
	}
	c.Select(registry.Select{Health: worstHealth[in.Health], Tags: in.Tags, Version: in.Version, Zone: in.Zone})
	found, err := c.Lookup(registry.KindService, in.Registry, in.Name)
	switch {
	case errors.Is(err, registry.ErrNoRegistry):
		return service{}, refuse("no registry is named %.100q; leave registry out to ask all", in.Registry)
	case absent(err):
		return service{}, refuse("no service is named %q; the exact name is needed", in.Name)
	case err != nil:
		return service{}, err
	}
	all := selected(found)
	out := service{Name: in.Name, Registry: found.Record.Key.Registry, Instances: []instance{}, Total: len(all), Partial: found.Details&registry.DetailPartial != 0}
	out.include(&found.Answer)
	for _, one := range all[:min(len(all), in.Limit)] {
		e := one.Main()
		row := instance{Address: e.Address, Port: int(e.Port), Protocol: e.Protocol, TLS: e.TLS, URL: e.URL, Health: one.Health.String(),
			Priority: int(one.Priority), Version: one.Version, Zone: one.Zone, Tags: fitting(one.Tags, mostTags)}
		if one.Weight != registry.DefaultWeight {
			row.Weight = new(float64(one.Weight) / registry.DefaultWeight)
		}
		out.Instances = append(out.Instances, row)
	}
	return out, nil
}

// selected returns the instances that the selection and the filters have left, in their order.
func selected(out *registry.Result) (instances []*registry.Instance) {
	all := out.Record.Instances
	if out.Selection.All {
		for i := range all {
			instances = append(instances, &all[i])
		}
	}
	for _, i := range out.Selection.Picks {
		instances = append(instances, &all[i])
	}
	return instances
}
