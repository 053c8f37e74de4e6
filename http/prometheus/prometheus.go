// Package prometheus is the face for Prometheus' HTTP service discovery. It
// lists the instances of services as targets.
//
// Prometheus drops the targets that a list lacks, and keeps the ones that it
// has while the list cannot be had. So the face answers with status 503 rather
// than with a list that may lack something.
package prometheus

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/paging"
	"github.com/edgecache/edgecache/registry"
)

// Face returns the face.
func Face() face.Face {
	return face.Face{Name: "prometheus", Routes: []face.Route{{Method: "GET", Pattern: "/sd/prometheus", Serve: targets}}}
}

// targets answers with all targets that the parameters select.
func targets(c face.Call) error {
	selected, err := selection(c)
	if err != nil {
		return err
	}
	keys, err := services(c)
	if err != nil {
		return err
	}
	c.Select(selected)
	w := writer{port: selected.Port}
	for _, found := range c.LookupAll(registry.KindService, keys) {
		switch {
		case found.Err == nil:
			w.add(&found.Result)
		case !isAbout(found.Err):
			return incomplete("service %s: %v", found.Key, found.Err)
		}
	}
	return c.Write(nil, "application/json", w.finish())
}

// isAbout reports whether an error is about the service alone, so that the
// service can be left out: it does not exist, a filter denies it, or its data
// cannot be read. Otherwise nobody knows at the moment which instances it has.
func isAbout(err error) bool {
	up, failed := errors.AsType[*registry.UpstreamError](err)
	return errors.Is(err, registry.ErrNotFound) || errors.Is(err, registry.ErrDenied) || failed && up.NameOnly
}

func incomplete(format string, args ...any) error {
	f := face.Fail(http.StatusServiceUnavailable, format, args...).(*face.Failure)
	f.RetryAfter = time.Second
	return f
}

// selection reads the parameters that select instances. Prometheus watches what
// is ill as well, so every health counts unless the request says otherwise.
func selection(c face.Call) (s registry.Select, err error) {
	s.Health = registry.HealthMaintenance
	switch health, _ := c.Query("health"); health {
	case "", "any":
	case "warning":
		s.Health = registry.HealthWarning
	case "passing":
		s.Health = registry.HealthPassing
	default:
		return s, face.Fail(http.StatusBadRequest, "health: %q: passing, warning or any expected", health)
	}
	s.Tags = c.Values("tag")
	s.Port, _ = c.Query("port")
	s.Zone, _ = c.Query("zone")
	return s, nil
}

// services returns the services that the parameters name or, if they name none,
// all of them.
func services(c face.Call) (keys []registry.Key, err error) {
	of, _ := c.Query("registry")
	for _, name := range c.Values("service") {
		if err := registry.CheckName(name); err != nil {
			return nil, face.Fail(http.StatusBadRequest, "service: %v", err)
		}
		keys = append(keys, registry.Key{Registry: of, Name: name})
	}
	if len(keys) > 0 {
		slices.SortFunc(keys, func(a, b registry.Key) int { return strings.Compare(a.Name, b.Name) })
		return slices.Compact(keys), nil
	}
	q := registry.NamesQuery{Registry: of, Kind: registry.KindService}
	q.Prefix, _ = c.Query("prefix")
	for page, err := range paging.Names(q, c.Names) {
		if err != nil {
			return nil, err
		}
		if !page.Complete {
			return nil, incomplete("a registry has not listed its services yet, or cannot; name one that can with registry=…, or the services with service=…")
		}
		for _, row := range page.Rows {
			keys = append(keys, registry.Key{Registry: row.Registry, Name: row.Name})
		}
	}
	return keys, nil
}
