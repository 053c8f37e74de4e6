// Command allow-list is a filter: it shows only those MCP servers, agents and
// paths of mirrors that a company allows. README.md describes its configuration.
package main

import (
	"slices"
	"strings"

	edgecache "github.com/edgecache/edgecache/pdk/go"
)

// These are places in the manifest's needs.
const (
	token = iota
	kind
	status
	packages
)

func init() {
	edgecache.Filter(start, decide)
	edgecache.Rewriter(rewrite)
}

func main() {}

var allowed rules

func start() error {
	text, _ := edgecache.Config("")
	return allowed.read(text)
}

func decide(call *edgecache.Call) edgecache.Verdict {
	if reason := refusal(call); reason != "" {
		return call.Deny(404, reason).Cacheable()
	}
	return edgecache.Pass.Cacheable()
}

// refusal returns why the client must not see the record, or "".
func refusal(call *edgecache.Call) string {
	client, _ := call.Attribute(token)
	names := allowed.of(client)
	what, _ := call.Attribute(kind)
	switch what {
	case "mcp", "tools":
		if !names.Servers.has(call.Name()) {
			return "this MCP server is not on the list of those that are allowed"
		}
	case "agent":
		if !names.Agents.has(call.Name()) {
			return "this agent is not on the list of those that are allowed"
		}
	case "response":
		if names.Paths != nil && !names.Paths.has(call.Name()) {
			return "this path is not on the list of those that are allowed"
		}
		return ""
	default:
		return ""
	}
	if is, known := call.Attribute(status); known && !slices.Contains(allowed.Status, is) {
		return "its status is not one of those that are allowed"
	}
	if types, any := call.Attribute(packages); any && allowed.Packages != nil {
		for one := range strings.SplitSeq(types, ",") {
			if !slices.Contains(allowed.Packages, one) {
				return "it has a package of a type that is not allowed"
			}
		}
	}
	return ""
}

// rewrite changes the beginnings of texts in a JSON document.
func rewrite(_ *edgecache.Call, d *edgecache.Document) edgecache.Verdict {
	if len(allowed.Rewrite) == 0 {
		return edgecache.Pass.Cacheable()
	}
	text := d.Text()
	for at := 0; ; at++ {
		next := strings.IndexByte(text[at:], '"')
		if next < 0 {
			return d.Verdict().Cacheable()
		}
		at += next
		if at > 0 && text[at-1] == '\\' { // a quotation mark within a text
			continue
		}
		for _, r := range allowed.Rewrite {
			if strings.HasPrefix(text[at+1:], r.From) { // what follows the end of a text never begins like this
				d.Replace(at+1, at+1+len(r.From), r.To)
				at += len(r.From)
				break
			}
		}
	}
}
