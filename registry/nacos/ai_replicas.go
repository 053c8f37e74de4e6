package nacos

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
)

// endpointsOf returns the services that may have the addresses of a version of an agent. Up to 3.2,
// Nacos has one for each version. Since 3.3, all versions share one, unless Nacos is set to the former names.
func endpointsOf(agent, version string) (all []service) {
	for _, name := range append(namesOfVersion(agent, version), nameOfAllVersions(agent)) {
		if !strings.ContainsFunc(name, unicode.IsSpace) {
			all = append(all, service{"agent-endpoints", name})
		}
	}
	return all
}

// namesOfVersion has two names if Nacos may escape the agent's, which it does unless that has only letters and some punctuation.
func namesOfVersion(agent, version string) []string {
	var escaped []byte
	for _, unit := range utf16.Encode([]rune(agent)) {
		if r := rune(unit); unicode.IsLetter(r) || strings.ContainsRune("-.:", r) {
			escaped = fmt.Appendf(escaped, "%c", r)
		} else {
			escaped = fmt.Appendf(escaped, "_%03d", r)
		}
	}
	names := []string{agent + "::" + version}
	if string(escaped) != agent {
		names = append(names, "____:"+string(escaped)+"::"+version)
	}
	return names
}

var notAlphanumeric = regexp.MustCompile(`[^A-Za-z0-9]`)

// nameOfAllVersions escapes an agent's name if that has more than letters, digits and hyphens, and then its hyphens too.
func nameOfAllVersions(agent string) string {
	if notAlphanumeric.MatchString(strings.ReplaceAll(agent, "-", "")) {
		agent = "enc-" + notAlphanumeric.ReplaceAllStringFunc(agent, func(c string) string { return fmt.Sprintf("-%03d", c[0]) })
	}
	return "rad-" + agent + "-a2a"
}

func (*Catalog) agentServices(name string, e edition) []service {
	if !agentRegisters(e.body) {
		return nil
	}
	return endpointsOf(name, e.version)
}

// serverServices returns the services of an MCP server and of its gateways. It leaves out
// those of other namespaces, because a push does not name its own.
func (c *Catalog) serverServices(_ string, e edition) (all []service) {
	type reference struct{ NamespaceID, GroupName, ServiceName string }
	var s struct {
		RemoteServerConfig struct {
			ServiceRef              reference
			FrontEndpointConfigList []struct{ EndpointData reference }
		}
	}
	_ = unmarshal(e.body, &s) // the record was made of the same bytes
	add := func(r reference) {
		if r.ServiceName != "" && cmp.Or(r.NamespaceID, publicSpace) == c.options.Namespace {
			all = append(all, service{cmp.Or(r.GroupName, defaultGroup), r.ServiceName})
		}
	}
	add(s.RemoteServerConfig.ServiceRef)
	for _, front := range s.RemoteServerConfig.FrontEndpointConfigList {
		add(front.EndpointData)
	}
	return all
}
