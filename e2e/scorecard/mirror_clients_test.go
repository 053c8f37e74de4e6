//go:build linux

package scorecard_test

import (
	"fmt"
	"math/rand/v2"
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

// sends returns a client that sends one GET with the same headers for any resource.
func sends(header ...string) client {
	return func(job int, r resource) []read { return []read{get(job, r, header...)} }
}

const (
	jsonType   = "application/json"
	binaryType = "application/octet-stream"
	simpleType = "application/vnd.pypi.simple.v1+json"
)

func pip(job int, r resource) []read {
	if r.mediaType == simpleType {
		return []read{get(job, r, "User-Agent: pip/23.2.1", "Accept-Encoding: gzip, deflate", "Cache-Control: max-age=0",
			"Accept: "+simpleType+", application/vnd.pypi.simple.v1+html; q=0.1, text/html; q=0.01")}
	}
	return []read{get(job, r, "User-Agent: pip/23.2.1", "Accept-Encoding: identity", "Accept: */*")}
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
