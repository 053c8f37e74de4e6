// Package deploy has what runs and watches nodes elsewhere: a Helm chart, the same
// as plain manifests, and alerts for Prometheus and a Grafana dashboard. Its tests
// hold these to the program and to each other.
package deploy
