package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// lookups are the requests of a figure about filters. They ask for the services in turn, each from a random zone.
// A filter that is asked for only one service, always alike, would hide what its caches cost when they miss.
type lookups struct {
	services  int
	instances int    // of each service; they are spread over all zones, and each tenth is critical
	values    int    // how many zones the clients are in
	header    string // names the client's zone
	query     string
}

const (
	usualServices = 50
	allZones      = 12
)

// A listed is an instance, as the node's file and the scripts of the peers have it.
type listed struct {
	ID       string            `json:"id"`
	Address  string            `json:"address"`
	Port     int               `json:"port"`
	Health   string            `json:"health"`
	Zone     string            `json:"zone"`
	Version  string            `json:"version"`
	Tags     []string          `json:"tags"`
	Metadata map[string]string `json:"metadata"`
}

// All names of services have the same length, and so have those of zones.
func serviceNumbered(n int) string { return fmt.Sprintf("web-%02d", n) }
func zoneNumbered(n int) string    { return fmt.Sprintf("zone-%02d", n) }

func (l lookups) instancesOf(service int) (all []listed) {
	for i := range l.instances {
		in := listed{fmt.Sprintf("%s-%03d", serviceNumbered(service), i), fmt.Sprintf("10.0.%d.%d", service, i+1), 8080,
			"passing", zoneNumbered(i % allZones), "1.4.2", []string{"v1"}, map[string]string{"tier": "gold"}}
		if (service+i)%10 == 9 {
			in.Health = "critical"
		}
		all = append(all, in)
	}
	return all
}

// byName returns the instances of all services, as a JSON object.
func (l lookups) byName() string {
	all := map[string][]listed{}
	for service := range l.services {
		all[serviceNumbered(service)] = l.instancesOf(service)
	}
	text, _ := json.Marshal(all) // it has only texts and numbers
	return string(text)
}

// startNode runs a node that has the services in a file.
func (l lookups) startNode(ctx context.Context, b *bench, filters string) (*node, error) {
	file := "services:\n"
	for service := range l.services {
		instances, _ := json.Marshal(l.instancesOf(service)) // likewise
		file += fmt.Sprintf("  - {name: %s, instances: %s}\n", serviceNumbered(service), instances)
	}
	path, err := b.write("services.yaml", file)
	if err != nil {
		return nil, err
	}
	return b.startNode(ctx, "filtered", fmt.Sprintf("  - {name: files, type: file, path: %q, warm: all}\n", path), filters)
}

const servicesPath = "/v1/services/"

func (l lookups) target(service int) string { return servicesPath + serviceNumbered(service) + l.query }

// requests returns the same ones for each side.
func (l lookups) requests() []string {
	all, random := make([]string, 10_000), rand.New(rand.NewPCG(1, 1))
	for i := range all {
		all[i] = fmt.Sprintf("GET %s HTTP/1.1\r\nHost: localhost\r\n%s: %s\r\n\r\n", l.target(i%l.services), l.header, zoneNumbered(random.IntN(l.values)))
	}
	return all
}

// A choice makes an answer of the passing instances in the client's zone, and the other passing ones.
type choice func(near, far []listed) []listed

func onlyNear(near, _ []listed) []listed    { return near }
func nearFirst(near, far []listed) []listed { return slices.Concat(near, far) }

// unchosen is the answer without a filter.
func unchosen(near, far []listed) []listed {
	return slices.SortedFunc(slices.Values(nearFirst(near, far)), func(a, b listed) int { return strings.Compare(a.ID, b.ID) })
}

// enter returns a server with the load. Each of its rounds fails if it is followed by a wrong answer.
func (l lookups) enter(b *bench, name string, server *process, base string, want choice, connections int) (*entrant, error) {
	e := wrkLoad{url: base, requests: l.requests(), connections: connections}.entrant(b, name, server)
	e.watch = func() (verdict, error) {
		return func(float64) (string, error) { return "", l.check(base, want) }, nil
	}
	return e, l.check(base, want)
}

var listedAddress = regexp.MustCompile(`10\.0\.\d+\.\d+`)

// check asks for each service and from each zone at least once.
func (l lookups) check(base string, want choice) error {
	for i := range max(l.services, l.values) {
		service, zone := i%l.services, zoneNumbered(i%l.values)
		var near, far []listed
		for _, in := range l.instancesOf(service) {
			if in.Health == "passing" && in.Zone == zone {
				near = append(near, in)
			} else if in.Health == "passing" {
				far = append(far, in)
			}
		}
		body, err := l.ask(base, service, zone)
		if err != nil {
			return err
		}
		wanted := want(near, far)
		if !slices.EqualFunc(listedAddress.FindAllString(body, -1), wanted, func(got string, in listed) bool { return got == in.Address }) {
			return fmt.Errorf("%s from %s: %.300q; %.300s expected", l.target(service), zone, body, fmt.Sprint(wanted))
		}
	}
	return nil
}

func (l lookups) ask(base string, service int, zone string) (string, error) {
	req, err := http.NewRequest(http.MethodGet, base+l.target(service), nil)
	if err != nil {
		return "", err
	}
	req.Header.Set(l.header, zone)
	resp, err := local.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return string(body), err
}
