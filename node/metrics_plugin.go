package node

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func pluginFamilies() []family {
	return []family{
		ofPlugin("edgecache_plugins_calls_total", counter, "Calls of the plugin.", func(p *registry.PluginStatus) float64 { return float64(p.Calls) }),
		ofPlugin("edgecache_plugins_memoized_total", counter, "Requests answered by a filter's cached verdict, or by a handler's cached result.", func(p *registry.PluginStatus) float64 { return float64(p.Memoized) }),
		ofPlugin("edgecache_plugins_skipped_total", counter, "Requests while the circuit breaker was open.", func(p *registry.PluginStatus) float64 { return float64(p.Skipped) }),
		ofPlugin("edgecache_plugins_unfiltered_total", counter, "Answers sent unfiltered, because the filter failed open.", func(p *registry.PluginStatus) float64 { return float64(p.Unfiltered) }),
		{"edgecache_plugins_failures_total", counter, "Failed calls, by kind.", []string{"plugin", "kind"}, func(s *snapshot, e emit) {
			counts := map[[2]string]uint64{}
			for _, p := range s.plugins {
				for _, kind := range guest.FailureKinds { // Prometheus sees no rise in a series that begins with it
					counts[[2]string{p.Name, kind}] += p.Failures[kind]
				}
			}
			for labels, n := range counts {
				e(float64(n), labels[:]...)
			}
		}},
		{"edgecache_plugins_info", gauge, "Always 1, with the running version. It is from `file`, from `deploy`, or from `rollout` until that is confirmed, which marks the canary.", []string{"plugin", "version", "from"}, func(s *snapshot, e emit) {
			told := map[string]bool{}
			for _, v := range s.node.rollouts.OwnVersions() {
				if !told[v.Plugin] { // a filter wins over an adapter with its name
					told[v.Plugin] = true
					e(1, v.Plugin, strings.ToValidUTF8(v.Runs, "?"), v.From)
				}
			}
		}},
		{"edgecache_plugins_rollouts_total", counter, "Deploys and rollbacks in which the node took part, as `done`, `refused` or `undone`. Reloads of the cluster count as the plugin `(configuration)`.", []string{"plugin", "result"}, func(s *snapshot, e emit) {
			for result, n := range s.node.rollouts.Results() {
				e(float64(n), result.Plugin, result.State)
			}
		}},
		ofPlugin("edgecache_plugins_breaker_open", gauge, "1 while the circuit breaker holds calls back.", func(p *registry.PluginStatus) float64 { return truth(p.Breaker != "closed") }),
		ofPlugin("edgecache_plugins_generation", gauge, "Rises with each new module or configuration.", func(p *registry.PluginStatus) float64 { return float64(p.Generation) }),
		ofPlugin("edgecache_plugins_refused", gauge, "1 while a new module is refused, and the old one runs.", func(p *registry.PluginStatus) float64 { return truth(p.Error != "") }),
		ofPlugin("edgecache_plugins_instances", gauge, "Instances of the module.", func(p *registry.PluginStatus) float64 { return float64(p.Instances) }),
		ofPlugin("edgecache_plugins_call_seconds", gauge, "Mean time of a call of the running version, from a sample.", func(p *registry.PluginStatus) float64 { return p.LatencyUS / 1e6 }),
		ofPlugin("edgecache_plugins_recycled_total", counter, "Instances replaced because their memory grew.", func(p *registry.PluginStatus) float64 { return float64(p.Recycled) }),
		ofPlugin("edgecache_plugins_requests_total", counter, "HTTP requests of an adapter, or fetches of a handler.", func(p *registry.PluginStatus) float64 { return float64(p.Requests) }),
		ofPlugin("edgecache_plugins_denied_total", counter, "Requests that the plugin was not allowed to make.", func(p *registry.PluginStatus) float64 { return float64(p.Denied) }),
		ofPlugin("edgecache_plugins_kept_bytes", gauge, "Data that an adapter keeps on this node.", func(p *registry.PluginStatus) float64 { return float64(p.Kept) }),
		ofPlugin("edgecache_plugins_log_dropped_total", counter, "Log lines dropped because there were too many.", func(p *registry.PluginStatus) float64 { return float64(p.LogDropped) }),
	}
}

// ofPlugin returns a metric that has a value for each plugin. A filter and an adapter with the
// same name share a series, which has the sum of their counters and the higher of their gauges.
func ofPlugin(name string, kind prometheus.ValueType, help string, value func(*registry.PluginStatus) float64) family {
	return family{name, kind, help, []string{"plugin"}, func(s *snapshot, e emit) {
		byName := map[string]float64{}
		for i := range s.plugins {
			if p := &s.plugins[i]; kind == counter {
				byName[p.Name] += value(p)
			} else {
				byName[p.Name] = max(byName[p.Name], value(p))
			}
		}
		for name, v := range byName {
			e(v, name)
		}
	}}
}
