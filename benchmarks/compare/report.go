package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// writeReport writes the results of a full run and returns the file's path.
func writeReport(b *bench, outcomes []outcome) (string, error) {
	run := describeRun(b)
	var out strings.Builder
	fmt.Fprintf(&out, "# Comparison of %s\n\n%s\n", run.date, run.line())
	out.WriteString("\n| figure | value | quartiles of rounds | goal | reached | what is compared |\n|---|---|---|---|---|---|\n")
	for _, o := range outcomes {
		if o.err != nil {
			fmt.Fprintf(&out, "| `%s` | | | %s | %s | %s |\n", o.name, o.goal, cell(o.line()), cell(o.what))
			continue
		}
		reached := "no"
		switch {
		case o.goal == "":
			reached = ""
		case o.reached(o.value):
			reached = "yes"
		}
		spread := ""
		if o.quartile[0] != o.quartile[1] {
			spread = number(o.quartile[0]) + " – " + number(o.quartile[1])
		}
		what := o.what
		if o.beside != "" {
			what += ": " + o.beside
		}
		if o.peers != "" {
			what += "; " + o.peers
		}
		if o.note != "" {
			what += " (" + o.note + ")"
		}
		fmt.Fprintf(&out, "| `%s` | %s | %s | %s | %s | %s |\n", o.name, number(o.value), spread, o.goal, reached, cell(what))
	}
	out.WriteString("\nMedians of the rounds; p99 is that of one round. For a figure of rates, a server core below 100 % means that the load, not the server, was the limit.\n\n" +
		"| figure | side | requests/s | quartiles | server core | CPU µs an answer | p99 | load core |\n|---|---|---|---|---|---|---|---|\n")
	for _, o := range outcomes {
		for _, s := range o.sides {
			if len(s.samples) > 0 {
				fmt.Fprintf(&out, "| `%s` | %s | %s |\n", o.name, s.name, s.row())
			}
		}
	}
	if err := os.MkdirAll(b.results, 0o755); err != nil {
		return "", err
	}
	path := filepath.Join(b.results, run.date+".md")
	return path, os.WriteFile(path, []byte(out.String()), 0o644)
}

func cell(s string) string { return strings.ReplaceAll(s, "|", `\|`) }

// row returns the cells of a side's row that follow its name.
func (s *side) row() string {
	rates := quantiles(all(s.samples, func(s sample) float64 { return s.rate }), 0.25, 0.5, 0.75)
	p99 := time.Duration(median(all(s.samples, func(s sample) float64 { return float64(s.p99) })))
	server := median(all(s.samples, func(s sample) float64 { return s.server }))
	load := median(all(s.samples, func(s sample) float64 { return s.load }))
	cells := fmt.Sprintf("%.0f | %.0f – %.0f | %.0f %% |", rates[1], rates[0], rates[2], 100*server)
	if cost := s.cost(); cost > 0 {
		return fmt.Sprintf("%s %s | |", cells, number(cost))
	}
	return fmt.Sprintf("%s | %s | %.0f %%", cells, p99.Round(10*time.Microsecond), 100*load)
}

// A runSetting says what was measured, and where.
type runSetting struct {
	commit, date string
	details      string
}

func (r runSetting) line() string { return fmt.Sprintf("Measured with `%s`: %s", r.commit, r.details) }

func describeRun(b *bench) runSetting {
	ctx := context.Background()
	kernel, _ := os.ReadFile("/proc/sys/kernel/osrelease") // only Linux has the file; without it the version stays empty
	commit, goVersion := versionOf(ctx, b.program)
	return runSetting{commit, time.Now().Format(time.DateOnly),
		fmt.Sprintf("%s, %d cores, %s, Linux %s; Go %s; %s a side in each round; %d or more rounds for CPU time, %d otherwise; %s",
			processor(), runtime.NumCPU(), memory(), versionNumber.Find(kernel), goVersion, b.duration, b.cpuRounds, b.rounds, peerVersions(ctx))}
}

var versionNumber = regexp.MustCompile(`\d+(\.\d+)+|\d{4}-\d\d-\d\d`)

// peerVersions lists the peers and load generators that are installed.
func peerVersions(ctx context.Context) string {
	var peers []string
	consul, _ := testkit.Find("consul", "usr/bin/consul") // a peer that is missing prints no version
	etcd, _ := testkit.Find("etcd", "usr/bin/etcd")
	workerd, _ := findWorkerd()
	caddy, _ := findCaddy()
	traefik, _ := findTraefik()
	note := func(name, said string) {
		if version := versionNumber.FindString(said); version != "" {
			peers = append(peers, name+" "+version)
		}
	}
	note(trafficServerName, trafficServer.version(ctx, "--version"))
	note("HAProxy", haproxy.version(ctx, "-v"))
	for _, p := range [][3]string{
		{"nginx", "nginx", "-v"}, {"Varnish", "varnishd", "-V"}, {"Caddy", caddy, "version"}, {"Traefik", traefik, "version"}, {"Redis", "redis-server", "--version"},
		{"Consul", consul, "version"}, {"etcd", etcd, "--version"},
		{"unbound", "unbound", "-V"}, {"dnsmasq", "dnsmasq", "--version"}, {"CoreDNS", "coredns", "-version"}, {"workerd", workerd, "--version"}, {"wrk", "wrk", "-v"},
	} {
		note(p[0], firstLine(ctx, p[1], p[2]))
	}
	return strings.Join(peers, ", ")
}
