package etcd

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// kratosWeight is the weight of an instance of Kratos that has none in its
// metadata.
const kratosWeight = 100

// readKratos reads an instance of Kratos. It has an endpoint for each protocol,
// as in grpc://10.0.0.1:9000?isSecure=true.
func readKratos(id string, value []byte) (announcement, error) {
	var said struct {
		ID, Version string
		Metadata    map[string]string
		Endpoints   []string
	}
	if err := json.Unmarshal(value, &said); err != nil {
		return announcement{}, err
	}
	var a announcement
	dataError := func(err error) {
		a.dataErrors = append(a.dataErrors, registry.DataError{Where: fmt.Sprintf("instance %q", short(id)), Err: err})
	}
	in := registry.Instance{ID: id, Version: said.Version, Weight: registry.DefaultWeight, Metadata: registry.MetadataOf(said.Metadata)}
	if said.ID != "" {
		in.ID = said.ID
	}
	if text := said.Metadata["weight"]; text != "" {
		weight, err := strconv.ParseInt(text, 10, 64)
		if err == nil {
			in.Weight, err = weightOf(weight, kratosWeight)
		}
		if err != nil {
			dataError(fmt.Errorf("weight %q: a whole number expected", short(text)))
			in.Weight = registry.DefaultWeight
		}
	}
	for _, text := range said.Endpoints {
		e, err := endpointOfURL(text)
		if err != nil {
			dataError(err)
			continue
		}
		in.Endpoints = append(in.Endpoints, e)
	}
	if len(in.Endpoints) > 0 {
		a.instances = []registry.Instance{in}
	} else if len(a.dataErrors) == 0 {
		dataError(errNoAddress)
	}
	return a, nil
}

// endpointOfURL reads an endpoint of Kratos. It is named after its scheme.
func endpointOfURL(text string) (registry.Endpoint, error) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return registry.Endpoint{}, fmt.Errorf("endpoint %q: a URL like grpc://10.0.0.1:9000 expected", short(text))
	}
	e, err := endpointOf(u.Host)
	if err != nil {
		return e, err
	}
	e.Name, e.Protocol, e.TLS = u.Scheme, u.Scheme, u.Query().Get("isSecure") == "true"
	switch u.Scheme {
	case "https", "grpcs", "wss":
		e.Protocol, e.TLS = strings.TrimSuffix(u.Scheme, "s"), true
	}
	return e, nil
}
