package mirror_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

// fieldsOf reads headers that have "|" between their lines.
func fieldsOf(text string) (h mirror.Fields) {
	for line := range strings.SplitSeq(text, "|") {
		name, value, _ := strings.Cut(line, ": ")
		h = append(h, mirror.Field{Name: name, Value: value})
	}
	return h
}

func TestTheHeadersOfUsualClientsLeaveTheNameAlone(t *testing.T) {
	o := options(nil)
	for client, sent := range map[string]string{
		"apt":     "Host: a|Cache-Control: max-age=0|Range: bytes=9-|If-Range: x|If-Modified-Since: x|User-Agent: Debian APT-HTTP/1.3",
		"Maven":   "Cache-Control: no-cache|Cache-Store: no-store|Pragma: no-cache|Expires: 0|Connection: Keep-Alive|Content-Length: 0",
		"pip":     "Accept-Encoding: identity|If-None-Match: x",
		"npm":     "Npm-Command: install|Npm-Auth-Type: web|Npm-Session: 1|Npm-Scope: @a|Npm-In-Ci: false|Pacote-Version: 1|Pacote-Pkg-Id: a|Pacote-Req-Type: packument|Pacote-Integrity: x|Referer: install",
		"Node.js": "Accept-Language: *|Sec-Fetch-Mode: cors",
		"skopeo":  "Docker-Distribution-Api-Version: registry/2.0",
		"cargo":   "Cargo-Protocol: version=1",
		"Eureka":  "Discoveryidentity-Name: a|Discoveryidentity-Version: 1.4|Discoveryidentity-Id: 10.0.0.1",
		"browser": "Sec-Ch-Ua: a|Sec-Ch-Ua-Mobile: ?0|Sec-Fetch-Site: none|Upgrade-Insecure-Requests: 1|Priority: u=0|Dnt: 1|Te: trailers",
		"players": "Cmcd-Object: d=1|Cmcd-Request: bl=1|Cmcd-Session: sid=1|Cmcd-Status: bs|X-Playback-Session-Id: 1",
		"tracing": "Traceparent: 1|Tracestate: 1|Baggage: 1|X-B3-Traceid: 1|X-Datadog-Trace-Id: 1|X-Amzn-Trace-Id: 1|X-Request-Id: 1",
		"proxy":   "Via: 1.1 a|X-Forwarded-For: 10.0.0.1|X-Real-Ip: 10.0.0.1|X-Envoy-Expected-Rq-Timeout-Ms: 1|Proxy-Authorization: a",
	} {
		h := fieldsOf(sent)
		if name := o.First(mirror.RoleHashed, h) + o.First(mirror.RoleCredential, h); name != "" {
			t.Errorf("%s loses its copies for %s", client, name)
		}
	}
}

func TestAHeaderThatMayChangeTheResponseIsNotHarmless(t *testing.T) {
	o := options(func(o *mirror.Options) { o.Headers = map[string]string{"x-app-key": "the node's"} })
	for role, sent := range map[mirror.Role]string{
		mirror.RoleHashed:     "X-Tenant-Id: a|Last-Event-Id: 1|Accept-Language: de|Origin: a|Git-Protocol: 2|X-Forwarded-Host: a|X-Forwarded-Proto: https|Content-Type: a|X-Empty",
		mirror.RoleCredential: "Authorization: a|Cookie: a|X-Api-Key: a|Private-Token: a|X-Vault-Token: a|Ocp-Apim-Subscription-Key: a",
		mirror.RoleHandled:    "X-App-Key: a|X-Original-Url: /a|X-Http-Method-Override: DELETE",
	} {
		for _, f := range fieldsOf(sent) {
			if got := o.RoleOf(f); got != role {
				t.Errorf("%s has the role %d, want %d", f.Name, got, role)
			}
		}
	}
}
