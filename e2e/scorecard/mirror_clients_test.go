//go:build linux

package scorecard_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
)

// A client returns the requests with which a job reads one resource.
type client func(job int, r resource) []read

// get returns one read. Its header lines may have these placeholders:
//
//	{id}, {number}, {port}  new in each request
//	{session}, {ip}         new in each job
//	{user}                  one of stageJobs users
func get(job int, r resource, header ...string) read {
	values := strings.NewReplacer(
		"{id}", fmt.Sprintf("%016x", rand.Uint64()), "{number}", fmt.Sprint(rand.Uint32()), "{port}", fmt.Sprint(32768+rand.N(28000)),
		"{session}", fmt.Sprintf("%016x", job), "{ip}", fmt.Sprint("192.0.2.", job+1), "{user}", fmt.Sprint(job%stageJobs))
	filled := read{resource: r}
	for _, line := range header {
		filled.header = append(filled.header, values.Replace(line))
	}
	return filled
}

func head(r read) read {
	r.method = http.MethodHead
	return r
}

// sends returns a client that sends one GET with the same headers for any resource.
func sends(header ...string) client {
	return func(job int, r resource) []read { return []read{get(job, r, header...)} }
}

const (
	jsonType     = "application/json"
	binaryType   = "application/octet-stream"
	manifestType = "application/vnd.docker.distribution.manifest.v2+json"
	simpleType   = "application/vnd.pypi.simple.v1+json"
)

var manifestTypes = []string{manifestType, "application/vnd.docker.distribution.manifest.list.v2+json",
	"application/vnd.oci.image.manifest.v1+json", "application/vnd.oci.image.index.v1+json"}

// docker sends its media types in a changing order.
func docker(job int, r resource) []read {
	header := []string{"User-Agent: docker/20.10.24", "Accept-Encoding: identity"}
	if r.mediaType == manifestType {
		types := slices.Concat(manifestTypes, []string{jsonType, "application/vnd.docker.distribution.manifest.v1+prettyjws"})
		for _, i := range rand.New(rand.NewPCG(uint64(job), 0)).Perm(len(types)) {
			header = append(header, "Accept: "+types[i])
		}
	}
	return pull(get(job, r, header...))
}

func containerd(job int, r resource) []read {
	accept := "application/vnd.docker.image.rootfs.diff.tar.gzip"
	if isTag(r) {
		accept = strings.Join(manifestTypes, ", ")
	} else if r.mediaType == manifestType {
		accept = manifestType
	}
	return pull(get(job, r, "User-Agent: containerd/1.6.20", "Accept: "+accept+", */*", "Accept-Encoding: gzip"))
}

// pull resolves a tag with HEAD.
func pull(r read) []read {
	if isTag(r.resource) {
		r = head(r)
	}
	return []read{r}
}

func isTag(r resource) bool { return !strings.Contains(r.path, "/sha256:") }

func pip(job int, r resource) []read {
	if r.mediaType == simpleType {
		return []read{get(job, r, "User-Agent: pip/23.2.1", "Accept-Encoding: gzip, deflate", "Cache-Control: max-age=0",
			"Accept: "+simpleType+", application/vnd.pypi.simple.v1+html; q=0.1, text/html; q=0.01")}
	}
	return []read{get(job, r, "User-Agent: pip/23.2.1", "Accept-Encoding: identity", "Accept: */*")}
}

func uv(job int, r resource) []read {
	if r.mediaType == simpleType {
		return []read{get(job, r, "User-Agent: uv/0.9.0", "Accept-Encoding: gzip",
			"Accept: "+simpleType+", application/vnd.pypi.simple.v1+html;q=0.2, text/html;q=0.01")}
	}
	return []read{get(job, r, "User-Agent: uv/0.9.0", "Accept-Encoding: identity", "Accept: */*")}
}

// huggingfaceHub is redirected within the origin.
func huggingfaceHub(job int, r resource) []read {
	file := get(job, r, "User-Agent: hf_hub/0.36.0", "Accept: */*", "Accept-Encoding: identity", "X-Amzn-Trace-Id: {id}")
	file.prefix = redirecting
	return []read{head(file), file}
}

// boto3 reads a public bucket. It asks for the size, and then for a large object in parts.
func boto3(job int, r resource) []read {
	const partSize = 8 * mib
	object := func(header ...string) read {
		return get(job, r, append(header, "User-Agent: Boto3/1.40.0", "Accept-Encoding: identity", "Amz-Sdk-Invocation-Id: {id}", "Amz-Sdk-Request: attempt=1")...)
	}
	reads := []read{head(object())}
	if r.size < partSize {
		return append(reads, object())
	}
	for from := 0; from < r.size; from += partSize {
		part := object("If-Match: " + variant{resource: r}.etag(0))
		part.from, part.upTo = from, min(from+partSize, r.size)
		reads = append(reads, part)
	}
	return reads
}

// grafana shows a fixed range of time, and in one panel the last hour, which moves
// on by a step whenever all viewers have refreshed.
func grafana(method string) client {
	return func(job int, r resource) []read {
		panel := func(end int) read {
			q := get(job, r, "User-Agent: Grafana/11.3.0", "Accept-Encoding: gzip", "X-Grafana-Org-Id: 1", "X-Datasource-Uid: metrics",
				"X-Dashboard-Uid: nodes", "X-Forwarded-For: {ip}", "Traceparent: 00-{session}{id}-{id}-01")
			q.method, q.query = method, fmt.Sprintf("end=%d&query=up&start=%d&step=15", end, end-3600)
			if method == http.MethodPost {
				q.header = append(q.header, "Content-Type: application/x-www-form-urlencoded")
			}
			return q
		}
		const midnight = 1_767_225_600
		if strings.HasSuffix(r.path, "/query_range") {
			return []read{panel(midnight), panel(midnight + 15*(1+job/stageJobs))}
		}
		return []read{panel(midnight)}
	}
}

// browsers are Chrome and Firefox in two languages, to whose requests a balancer adds these headers.
func browsers(added ...string) client {
	const chrome, firefox = "User-Agent: Mozilla/5.0 Chrome/140.0.0.0", "User-Agent: Mozilla/5.0 Firefox/143.0"
	kinds := [stageJobs][]string{
		{chrome, "Accept-Language: en-US,en;q=0.9", `Sec-Ch-Ua-Platform: "Windows"`, "Priority: u=1, i"},
		{chrome, "Accept-Language: de-DE,de;q=0.9,en;q=0.8", `Sec-Ch-Ua-Platform: "Android"`, "Priority: u=1, i"},
		{firefox, "Accept-Language: en-US,en;q=0.5", "Priority: u=4"},
		{firefox, "Accept-Language: de,en-US;q=0.7,en;q=0.3", "Priority: u=4", "Sec-Gpc: 1"},
	}
	common := []string{"Accept: */*", "Accept-Encoding: gzip, deflate, br, zstd", "Referer: https://shop.example/{session}",
		"X-Forwarded-For: {ip}", "X-Forwarded-Proto: https"}
	return func(job int, r resource) []read {
		return []read{get(job, r, slices.Concat(common, kinds[job%stageJobs], added)...)}
	}
}

var balancers = []struct {
	name  string
	quick bool
	added []string
}{
	{"AWS ALB", false, []string{"X-Forwarded-Port: 443", "X-Amzn-Trace-Id: Root=1-{number}-{id}"}},
	{"CloudFront", false, []string{"Via: 2.0 {session}.cloudfront.net (CloudFront)", "X-Amz-Cf-Id: {id}"}},
	{"Google Cloud", false, []string{"Via: 1.1 google", "X-Cloud-Trace-Context: {id}/{number}"}},
	{"Azure Front Door", true, []string{"Via: 1.1 Azure", "X-Azure-Ref: {id}", "X-Azure-ClientIP: {ip}", "X-Azure-SocketIP: {ip}",
		"X-Azure-RequestChain: hops=1", "X-Azure-FDID: 55ce4ed1", "X-Forwarded-Host: shop.example"}},
	{"Azure Application Gateway", false, []string{"X-Appgw-Trace-Id: {id}", "X-Original-Host: shop.example", "X-Forwarded-Port: 443"}},
	{"Cloudflare", false, []string{"Cf-Ray: {id}-FRA", "Cf-Connecting-Ip: {ip}", "Cf-Ipcountry: DE", `Cf-Visitor: {"scheme":"https"}`, "Cdn-Loop: cloudflare"}},
	{"Fastly", true, []string{"Fastly-Client-IP: {ip}", "Fastly-FF: {id}!FRA!cache-fra{port}", "Fastly-SSL: 1", "X-Timer: S{number}.{port},VS0",
		"X-Varnish: {number}", "Cdn-Loop: Fastly", "X-Forwarded-Host: shop.example", "X-Forwarded-Server: cache-fra{port}"}},
	{"Envoy", false, []string{"X-Request-Id: {id}", "X-Envoy-External-Address: {ip}", "X-Envoy-Expected-Rq-Timeout-Ms: 15000", "X-B3-Traceid: {id}"}},
	{"ingress-nginx", false, []string{"X-Request-Id: {id}", "X-Real-Ip: {ip}", "X-Original-Forwarded-For: {ip}", "X-Scheme: https", "X-Forwarded-Host: shop.example"}},
	{"HAProxy", false, []string{"Forwarded: proto=https;for={ip}"}},
	{"Kong", true, []string{"X-Kong-Request-Id: {id}", "X-Real-Ip: {ip}", "Via: 1.1 kong/3.9.0", "X-Forwarded-Host: shop.example", "X-Forwarded-Port: 443"}},
}
