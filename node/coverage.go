package node

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A forecast that took longer than cheapForecast is reused for forecastRest times as long, so
// that dashboards and scrapes keep neither the disk nor the peers busy.
const (
	cheapForecast   = 50 * time.Millisecond
	forecastRest    = 20
	maxForecastRest = 30 * time.Second
)

type forecasts struct {
	outdated atomic.Bool // a reload has come since the last one began

	mu    sync.Mutex // lets one forecast run at a time, and protects the fields below
	last  []registry.Coverage
	until time.Time
}

// Coverage forecasts an outage of each registry. The caller must not change the result.
func (n *Node) Coverage() []registry.Coverage {
	f := &n.forecasts
	f.mu.Lock()
	defer f.mu.Unlock()
	began := time.Now()
	if !f.outdated.Swap(false) && began.Before(f.until) {
		return f.last
	}
	f.last = n.cache.Coverage(context.Background(), n.traffic.Sample, n.mirrors.naming)
	f.until = time.Time{}
	if took := time.Since(began); took > cheapForecast {
		f.until = time.Now().Add(min(forecastRest*took, maxForecastRest))
	}
	return f.last
}

// naming returns the options of a mirror's port, or nil.
func (m *mirrors) naming(name string) *mirror.Options {
	for _, p := range m.list() {
		if p.name == name {
			return p.server.Naming()
		}
	}
	return nil
}
