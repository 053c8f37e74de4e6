package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/deploy/monitoring"
	"github.com/edgecache/edgecache/internal/base/durable"
)

// These are the names of what Prometheus needs to watch the members.
const (
	PrometheusFolder = "prometheus" // in OperatorFolder
	ScrapeFile       = "scrape.yaml"
	TargetsFile      = "targets.yaml"
	AlertsFile       = "alerts.yaml"

	metricsToken = "metrics.token"
)

// scrapeJob has the name that the shipped alerts expect.
const scrapeJob = `# Copy this folder to Prometheus, and name this file in its scrape_config_files. Paths count from here.
scrape_configs:
  - job_name: edgecache
    scheme: https
    authorization: {credentials_file: ` + metricsToken + `}
    tls_config: {ca_file: ` + CAFile + `}
    file_sd_configs: [{files: [` + TargetsFile + `]}]
`

// addScrapeJob gives the operator of a new cluster a folder for Prometheus, and returns the entry
// of its token. The folder has no other secret, so it can be copied as a whole.
func (o *operator) addScrapeJob(members []host) Token {
	token := NewSecret()
	for name, content := range (Files{
		ScrapeFile:   []byte(scrapeJob),
		TargetsFile:  withTargets([]byte("# The admin ports of the members. init adds new ones; take out those that you forget.\n"), members),
		AlertsFile:   []byte(monitoring.Alerts),
		CAFile:       o.files[CAFile],
		metricsToken: []byte(token + "\n"),
	}) {
		o.files[filepath.Join(PrometheusFolder, name)] = content
	}
	return hashed("metrics", token, "metrics")
}

// withTargets appends to the text, so that the operator's labels and comments stay.
func withTargets(text []byte, members []host) []byte {
	for _, h := range members {
		if target := strconv.Quote(h.at(adminPort)); !strings.Contains(string(text), target) {
			text = fmt.Appendf(text, "- targets: [%s]\n", target)
		}
	}
	return text
}

// addTargets adds later members. It reports false for a cluster that was written without a scrape job.
func addTargets(dir string, members []host) (added bool, err error) {
	file := filepath.Join(dir, OperatorFolder, PrometheusFolder, TargetsFile)
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	return true, durable.WriteFile(file, withTargets([]byte(strings.TrimRight(string(text), "\n")+"\n"), members))
}
