// Package monitoring has the alerts that `edgecache init` writes for Prometheus.
package monitoring

import _ "embed"

// Alerts are the alerting rules, in YAML.
//
//go:embed alerts.yaml
var Alerts string
