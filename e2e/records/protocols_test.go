package records_test

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

// A protocol is one question that a client asks about a service.
type protocol struct {
	name        string
	want        func(record) string
	read        func(n *node, service string) ([]string, error)
	perInstance bool // the answer has an item for each instance, also at the same address
	ofConsul    bool // a real Consul must give the same answer
}

func instances(r record) string { return r.instances }
func addresses(r record) string { return r.addresses }

func portOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

var protocols = []protocol{
	{name: "the Go client", want: instances, read: readLookup, perInstance: true},
	{name: "view=addresses", want: addresses, read: readLines("")},
	{name: "port=grpc-api", want: func(r record) string { return r.named }, read: readLines("&port=grpc-api")},
	{name: "a filter by number", read: readLines("&filter=" + url.QueryEscape(`metadata.tenant == "1234567890123456789"`)),
		want: func(r record) string { return map[bool]string{true: r.addresses}[r.needs&largeNumber != 0] }},
	{name: "Consul's health", want: instances, read: readHealth, perInstance: true, ofConsul: true},
	{name: "Consul's catalog", want: instances, read: readCatalog, perInstance: true, ofConsul: true},
	{name: "Consul's named ports", want: func(r record) string { return portOf(r.named) }, read: readPorts},
	{name: "Nacos", want: addresses, read: readNacos},
	{name: "Prometheus", want: func(r record) string { return cmp.Or(r.targets, r.instances) }, read: readTargets, perInstance: true},
	{name: "MCP", want: addresses, read: readTool},
	{name: "A", want: func(r record) string { return r.a }, read: readDNS("%s.service", dns.TypeA), ofConsul: true},
	{name: "AAAA", want: func(r record) string { return r.aaaa }, read: readDNS("%s.service", dns.TypeAAAA), ofConsul: true},
	{name: "SRV", want: func(r record) string { return r.ports }, read: readDNS("_%s._tcp.service", dns.TypeSRV), ofConsul: true},
	{name: "SRV of a port", want: func(r record) string { return portOf(r.named) }, read: readDNS("_%s._tcp.service.grpc-api.port", dns.TypeSRV)},
	{name: "the gRPC resolver", want: func(r record) string { return cmp.Or(r.grpc, r.addresses) }, read: readResolver},
}

// A node has the addresses of edgecache, or of a Consul.
type node struct {
	t                *testing.T
	data, dns, nacos string
	resolver         string // the program that prints what the resolver for gRPC finds
}

func startNode(t *testing.T, program string, registries ...object) *node {
	port, err := testkit.FreePortWith(1000)
	must(t, err)
	n := &node{t: t, data: testkit.Address(t), dns: testkit.Address(t), nacos: fmt.Sprint("127.0.0.1:", port)}
	p := testkit.NewNode(t, program, n.data, testkit.Address(t))
	p.Save(object{"store": object{"min_free": "0%"}, "dns": object{"listen": n.dns}, "nacos": object{"listen": n.nacos}, "registries": registries})
	p.Start()
	p.AwaitReady()
	return n
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// call sends JSON. It reads the answer into a string, as JSON into any other value, or with nil not at all.
func call(method, url string, body, into any) error {
	var content io.Reader
	if body != nil {
		content = strings.NewReader(text(body))
	}
	req, err := http.NewRequest(method, url, content)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := (&http.Client{Timeout: testkit.Patience}).Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		return errors.Join(err, fmt.Errorf("%s: %s %s", url, res.Status, answer))
	}
	switch into := into.(type) {
	case nil:
		return nil
	case *string:
		*into = string(answer)
		return nil
	}
	return json.Unmarshal(answer, into)
}

func (n *node) get(path string, into any) error {
	return call(http.MethodGet, "http://"+n.data+path, nil, into)
}

func hostPort(address string, port int) string {
	if port == 0 {
		return address
	}
	return net.JoinHostPort(address, strconv.Itoa(port))
}

// labelled writes an instance as the table does. The keys of its labels begin with prefix.
func labelled(address string, labels map[string]string, prefix string) string {
	for _, key := range []string{"env", "tenant"} {
		if value := labels[prefix+key]; value != "" {
			address += "," + key + "=" + value
		}
	}
	return address
}

func readLookup(n *node, service string) (found []string, _ error) {
	c, err := client.New(client.Options{Address: n.data})
	if err != nil {
		return nil, err
	}
	s, err := c.Lookup(n.t.Context(), service, client.Query{})
	if err != nil {
		return nil, err
	}
	for _, in := range s.Instances {
		found = append(found, labelled(hostPort(in.Address, int(in.Port)), in.Metadata, ""))
	}
	return found, nil
}

func readLines(query string) func(*node, string) ([]string, error) {
	return func(n *node, service string) ([]string, error) {
		var lines string
		err := n.get("/v1/services/"+service+"?view=addresses"+query, &lines)
		return strings.Fields(lines), err
	}
}

type healthRow struct {
	Service struct {
		Address string
		Port    int
		Meta    map[string]string
		Ports   []struct {
			Name string
			Port int
		}
	}
}

func readHealth(n *node, service string) (found []string, _ error) {
	var rows []healthRow
	err := n.get("/v1/health/service/"+service, &rows)
	for _, row := range rows {
		found = append(found, labelled(hostPort(row.Service.Address, row.Service.Port), row.Service.Meta, ""))
	}
	return found, err
}

func readPorts(n *node, service string) (found []string, _ error) {
	var rows []healthRow
	err := n.get("/v1/health/service/"+service, &rows)
	for _, row := range rows {
		for _, p := range row.Service.Ports {
			if p.Name == "grpc-api" {
				found = append(found, strconv.Itoa(p.Port))
			}
		}
	}
	return found, err
}

func readCatalog(n *node, service string) (found []string, _ error) {
	var rows []struct {
		ServiceAddress string
		ServicePort    int
		ServiceMeta    map[string]string
	}
	err := n.get("/v1/catalog/service/"+service, &rows)
	for _, row := range rows {
		found = append(found, labelled(hostPort(row.ServiceAddress, row.ServicePort), row.ServiceMeta, ""))
	}
	return found, err
}

func readNacos(n *node, service string) (found []string, _ error) {
	ctx, cancel := context.WithTimeout(n.t.Context(), testkit.Patience)
	defer cancel()
	c, err := nacostest.Dial(ctx, n.nacos, "", nil)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	body, err := c.Ask("ServiceQueryRequest", object{"serviceName": service})
	if err != nil {
		return nil, err
	}
	var answer struct {
		ServiceInfo struct{ Hosts []nacostest.Host }
	}
	err = json.Unmarshal(body, &answer)
	for _, h := range answer.ServiceInfo.Hosts {
		found = append(found, hostPort(h.IP, h.Port))
	}
	return found, err
}

const metadataLabel = "__meta_edgecache_metadata_"

func readTargets(n *node, service string) (found []string, _ error) {
	var groups []struct {
		Targets []string
		Labels  map[string]string
	}
	err := n.get("/sd/prometheus?service="+service, &groups)
	for _, g := range groups {
		for _, target := range g.Targets {
			found = append(found, labelled(target, g.Labels, metadataLabel))
		}
	}
	return found, err
}

// readTool returns the addresses that the node's own MCP server names. It has no metadata by which
// instances at one address would differ.
func readTool(n *node, service string) (found []string, _ error) {
	var reply struct {
		Result struct {
			StructuredContent struct{ Instances []client.Instance }
		}
	}
	err := call(http.MethodPost, "http://"+n.data+"/mcp",
		object{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": object{"name": "lookup_service", "arguments": object{"name": service}}}, &reply)
	for _, in := range reply.Result.StructuredContent.Instances {
		if address := hostPort(in.Address, int(in.Port)); !slices.Contains(found, address) {
			found = append(found, address)
		}
	}
	return found, err
}

// readDNS returns the addresses or the ports of the records of one type.
func readDNS(format string, kind uint16) func(*node, string) ([]string, error) {
	return func(n *node, service string) (found []string, _ error) {
		question := new(dns.Msg).SetQuestion(fmt.Sprintf(format, service)+".consul.", kind)
		reply, _, err := (&dns.Client{Net: "tcp", Timeout: testkit.Patience}).Exchange(question, n.dns)
		if err != nil {
			return nil, err
		}
		if reply.Rcode != dns.RcodeSuccess {
			return nil, errors.New(dns.RcodeToString[reply.Rcode])
		}
		for _, rr := range reply.Answer {
			switch rr := rr.(type) {
			case *dns.A:
				found = append(found, rr.A.String())
			case *dns.AAAA:
				found = append(found, rr.AAAA.String())
			case *dns.SRV:
				found = append(found, strconv.Itoa(int(rr.Port)))
			}
		}
		return found, nil
	}
}

func readResolver(n *node, service string) ([]string, error) {
	ctx, cancel := context.WithTimeout(n.t.Context(), testkit.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, n.resolver, n.data, service)
	in, noInput := cmd.StdinPipe() // the program ends with its input
	out, noOutput := cmd.StdoutPipe()
	if err := cmp.Or(noInput, noOutput, cmd.Start()); err != nil {
		return nil, err
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	return strings.Fields(strings.TrimPrefix(line, service)), errors.Join(err, in.Close(), cmd.Wait())
}
