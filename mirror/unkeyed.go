package mirror

import (
	"bytes"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// harmless are the headers that tell which program asks, on which way, or in which trace.
// An origin that answers by one of them says so in Vary. Those that select a language, a
// version or the host of links do not belong here, because many origins leave them out of Vary.
var harmless = setOf(
	"Cache-Control Dnt From Max-Forwards Pragma Priority Referer User-Agent",
	// browsers
	"Purpose Sec-Gpc Sec-Purpose Upgrade-Insecure-Requests",
	// Maven, cargo, clients of container registries, npm, and the SDKs of clouds
	"Cache-Store Expires Cargo-Protocol Docker-Distribution-Api-Version",
	"Npm-Auth-Type Npm-Command Npm-In-Ci Npm-Scope Npm-Session",
	"Amz-Sdk-Invocation-Id Amz-Sdk-Request X-Amz-User-Agent X-Goog-Api-Client X-Ms-Client-Request-Id",
	// video players: those with CMCD (CTA-5004), and Apple's
	"Cmcd-Object Cmcd-Request Cmcd-Session Cmcd-Status X-Playback-Session-Id",
	// tracing
	"B3 Baggage Correlation-Context Elastic-Apm-Traceparent Grpc-Trace-Bin Newrelic Sentry-Trace Traceparent Tracestate Uber-Trace-Id",
	"X-Amzn-Trace-Id X-Cloud-Trace-Context X-Dynatrace X-Ot-Span-Context X-Span-Id X-Trace-Id",
	"Correlation-Id Request-Context Request-Id X-Correlation-Id X-Request-Id",
	// proxies
	"Cdn-Loop Cf-Connecting-Ip Cf-Ray True-Client-Ip Via X-Amz-Cf-Id X-Forwarded-For X-Real-Ip X-Varnish",
	"X-Queue-Start X-Request-Start X-Envoy-Attempt-Count X-Envoy-Decorator-Operation X-Envoy-Expected-Rq-Timeout-Ms",
	"X-Envoy-External-Address X-Envoy-Internal X-Envoy-Peer-Metadata X-Envoy-Peer-Metadata-Id",
)

// harmlessPrefixes begin the names of whole families: of browsers, npm, Eureka and tracing.
var harmlessPrefixes = []string{"Sec-Ch-Ua", "Sec-Fetch-", "Pacote-", "Discoveryidentity-",
	"Ot-Tracer-", "Sw8", "Uberctx-", "X-B3-", "X-Datadog-", "X-Instana-", "X-Newrelic-"}

// newlyHarmless are those that release 0.4 has in the names of its entries, see [Options.Former].
var newlyHarmless = setOf(
	// NuGet, aria2, Grafana, and the SDKs of clouds
	"X-Nuget-Session-Id Want-Digest X-Ms-Date X-Ms-Return-Client-Request-Id X-Ms-Correlation-Request-Id X-Ms-Useragent",
	"X-Amz-Date Amz-Sdk-Retry Client-Request-Id Ms-Cv X-Stainless-Retry-Count",
	"X-Dashboard-Uid X-Dashboard-Title X-Panel-Id X-Panel-Title X-Panel-Plugin-Id X-Query-Group-Id",
	// the ids of applications
	"Transaction-Id X-Transaction-Id X-Global-Transaction-Id Trace-Id X-Client-Request-Id X-Client-Trace-Id X-Flow-Id X-Unique-Id",
	"X-Requestid X-Correlationid X-Traceid X-Transactionid",
	// Azure's Front Door, Application Gateway and App Service
	"X-Azure-Ref X-Azure-Clientip X-Azure-Socketip X-Azure-Requestchain X-Azure-Requestchainv2 X-Azure-Ja4-Fingerprint",
	"X-Appgw-Trace-Id X-Arr-Log-Id Client-Ip X-Client-Ip X-Client-Port",
	// Fastly, Akamai, Cloudflare and CloudFront
	"Fastly-Client-Ip Fastly-Client Fastly-Ff Fastly-Temp-Xff X-Timer Akamai-Origin-Hop Akamai-Grn X-Akamai-Request-Id",
	"Cf-Connecting-Ipv6 Cf-Pseudo-Ipv4 Cf-Request-Id Cloudfront-Viewer-Address",
	// gateways and platforms
	"X-Kong-Request-Id Kong-Request-Id X-Original-Forwarded-For X-Cluster-Client-Ip X-Forwarded-Client-Ip X-Vcap-Request-Id",
	"Fly-Client-Ip Fly-Request-Id X-Vercel-Id X-Vercel-Forwarded-For X-Nf-Request-Id X-Nf-Client-Connection-Ip Do-Connecting-Ip",
	"Connect-Time Total-Route-Time Incap-Client-Ip X-Appengine-User-Ip X-Appengine-Request-Log-Id",
)

func (o *Options) isHarmless(f Field) bool { return isHarmlessName(f.Name) || o.isAlsoHarmless(f) }

func isHarmlessName(name string) bool {
	return harmless[name] || slices.ContainsFunc(harmlessPrefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

// isAlsoHarmless has the cases that depend on the value or on the options.
func (o *Options) isAlsoHarmless(f Field) bool {
	if f.Name == "Accept-Language" {
		return f.Value == "*" // Node.js sends that by default
	}
	return !o.Former && isNewlyHarmless(f)
}

// isNewlyHarmless reports whether a header has a part only in a former name.
func isNewlyHarmless(f Field) bool {
	return newlyHarmless[f.Name] || f.Name == "Forwarded" && hasOnlyAddresses(f.Value)
}

// appendWithoutAddresses appends a value of Forwarded (RFC 7239) without its pairs for and by. The
// separators stay, because origins choose an element by its place.
func appendWithoutAddresses(dst []byte, forwarded string) []byte {
	for {
		end := strings.IndexAny(forwarded, ",;")
		if end < 0 {
			end = len(forwarded)
		}
		if !isAddressPair(forwarded[:end]) {
			dst = append(dst, forwarded[:end]...)
		}
		if end == len(forwarded) {
			return dst
		}
		dst, forwarded = append(dst, forwarded[end]), forwarded[end+1:]
	}
}

func hasOnlyAddresses(forwarded string) bool {
	return len(bytes.Trim(appendWithoutAddresses(make([]byte, 0, 256), forwarded), ",;")) == 0
}

// isAddressPair is false for a pair in which an origin could find another, or whose open quote would hide the next.
func isAddressPair(pair string) bool {
	key, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
	if len(value) > 1 && value[0] == '"' && value[len(value)-1] == '"' {
		value = value[1 : len(value)-1]
	}
	return (strings.EqualFold(key, "for") || strings.EqualFold(key, "by")) && !strings.ContainsAny(value, `="\`)
}

// beyondGlobs are the headers that no glob in Options.Forward covers, because origins answer by
// them without saying so in Vary.
var beyondGlobs = strings.Fields(
	// They choose the host, the scheme or the path of links.
	"Host *-Host Forwarded *-Forwarded-* *-Original-* *-Proto *-Scheme *-Ssl *-Https X-Script-Name X-Artifactory-Override-Base-Url Cf-Visitor Origin " +
		// They say who the client is, or unlock a response.
		"*-User *-User-* *-Username *-Email *-Groups Impersonate-* *-Auth *-Auth-* X-Remote-* X-Consumer-* *-Principal* *-Oidc-* *-Jwt-* " +
		"*-Client-Cert* Ssl-* X-Ssl-* *-Key *-Api *-Token-* *-Session X-Session-Id *-Userid Sudo *-Sudo *-On-Behalf-Of")

// forwardsByGlob reports whether a glob in Options.Forward covers a header that is not named like a secret.
func (o *Options) forwardsByGlob(name string) bool {
	covers := func(glob string) bool { return glob == "*" || strings.Contains(glob, "*") && matchFold(glob, name) }
	return !o.Former && slices.ContainsFunc(o.Forward, covers) && traitsOf(name, traitBeyondGlobs) == 0
}

// GoesByVary reports whether a glob in Options.Forward says that the origin's Vary tells if Accept matters.
func (o *Options) GoesByVary() bool { return o.forwardsByGlob("Accept") }

// matchFold is [registry.Match] without regard to the case of ASCII. It does not allocate.
func matchFold(glob, name string) bool {
	part, glob, more := strings.Cut(glob, "*")
	if len(name) < len(part) || !strings.EqualFold(name[:len(part)], part) {
		return false
	}
	for name = name[len(part):]; more; name = name[len(part):] {
		part, glob, more = strings.Cut(glob, "*")
		if !more {
			name = name[max(len(name)-len(part), 0):]
		}
		for len(name) >= len(part) && !strings.EqualFold(name[:len(part)], part) {
			name = name[1:]
		}
		if len(name) < len(part) {
			return false
		}
	}
	return name == ""
}

func setOf(lines ...string) map[string]bool {
	set := map[string]bool{}
	for name := range strings.FieldsSeq(strings.Join(lines, " ")) {
		set[name] = true
	}
	return set
}

// Unknown returns the names of those headers that only a glob in Options.Forward keeps out of a request's name.
// An origin that calls its response private may have told by one of them who asks.
func (o *Options) Unknown(request Fields) (names []string) {
	for _, f := range request {
		known := o.isHarmless(f) || slices.Contains(o.Forward, f.Name) || registry.MatchAny(namingNobody, f.Name)
		if IsHeader(f) && !known && o.RoleOf(f) == RoleHarmless {
			names = append(names, f.Name)
		}
	}
	return names
}

// namingNobody are the headers of package managers that may choose a format, but not a user.
var namingNobody = strings.Fields("Accept* Content-* Date Git-Protocol Npm-* X-Nuget-Client-Version X-Nuget-Protocol-Version X-Fetch-Attempts X-Amz-Checksum-Mode")
