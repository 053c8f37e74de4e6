package nacos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
)

// endpointsOf returns the services that may have the addresses of a version of an agent. Nacos
// may escape its name there, unless that has only letters and some punctuation.
func endpointsOf(agent, version string) []service {
	const group = "agent-endpoints"
	var escaped []byte
	for _, unit := range utf16.Encode([]rune(agent)) {
		if r := rune(unit); unicode.IsLetter(r) || strings.ContainsRune("-.:", r) {
			escaped = fmt.Appendf(escaped, "%c", r)
		} else {
			escaped = fmt.Appendf(escaped, "_%03d", r)
		}
	}
	all := []service{{group, agent + "::" + version}}
	if string(escaped) != agent {
		all = append(all, service{group, "____:" + string(escaped) + "::" + version})
	}
	return slices.DeleteFunc(all, func(s service) bool { return strings.ContainsFunc(s.name, unicode.IsSpace) })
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
