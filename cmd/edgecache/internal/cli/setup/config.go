package setup

import (
	"fmt"
	"strings"
)

// OwnSections are the sections of the configuration that this package writes.
var OwnSections = []string{"node", "http", "admin", "cli", "gossip", "parent", "leaves"}

// Sample returns what members share if the operator gives no configuration.
func Sample() Files {
	return Files{
		ConfigFile: []byte(`registries:
  - {name: services, type: file, path: ./services.yaml, warm: all}
# - {name: consul, type: consul, address: "http://127.0.0.1:8500"}
`),
		"services.yaml": []byte(`# Sample services, until you connect a registry. Each member reads its own copy.
services:
  - name: web
    instances: [{address: 10.0.0.1, port: 8080}]
`),
	}
}

const nodeSection = `node:
%s  relative_to: file # so this folder works anywhere; below /etc, the data goes to /var/lib/edgecache
`

// serverSections are those of a node that other machines ask.
const serverSections = `
http:
  listen: %[1]q
  tls: {cert: ./node.pem, key: ./node.key}%[6]s
  without_tokens: closed
  tokens: # "edgecache token new" makes more%[4]s

admin:
  listen: %[2]q
  tls: {cert: ./node.pem, key: ./node.key}
  without_tokens: closed
  tokens:%[5]s

cli: # how commands with --config ask this node
  address: "https://%[3]s"
  ca: ./ca.pem
  token_file: ./admin.token
`

const memberSections = `
gossip:
  peer_listen: %q
  listen: %q
  advertise: %q
  join: %s
  expect: %d # no new cluster begins with fewer nodes
  secret_file: ./cluster.key
  tls: {cert: ./node.pem, key: ./node.key, ca: ./members-ca.pem}

leaves:
  tokens: %s
`

const parentSection = `
parent:
  address: %s
  token_file: ./leaf.token
  ca: ./ca.pem
`

func (u uplink) section() string {
	text := fmt.Sprintf(parentSection, list(u.addresses))
	if u.serverName != "" {
		text += "  server_name: " + u.serverName + " # in the certificates of all these parents\n"
	}
	return text
}

const leavesSection = `
leaves:
  listen: %q
  tls: {cert: ./node.pem, key: ./node.key}
  tokens: [leaf]
`

func serverConfig(h host, tokens Tokens, proxies []string) string {
	trusted := ""
	if len(proxies) > 0 {
		trusted = "\n  trusted_proxies: " + list(proxies)
	}
	return fmt.Sprintf(nodeSection, fmt.Sprintf("  name: %q\n", h.name())) + fmt.Sprintf(serverSections,
		h.listen(dataPort), h.listen(adminPort), h.at(adminPort), entries(tokens.HTTP), entries(tokens.Admin), trusted)
}

func (o *operator) memberConfig(h host, expect int, tokens Tokens, proxies []string) string {
	return serverConfig(h, tokens, proxies) +
		fmt.Sprintf(memberSections, h.listen(peerPort), h.listen(gossipPort), h.at(peerPort), list(o.join), expect, list(tokens.Leaves))
}

func parentConfig(h host, tokens Tokens, proxies []string, above uplink) string {
	return serverConfig(h, tokens, proxies) + above.section() + fmt.Sprintf(leavesSection, h.listen(peerPort))
}

// leafConfig names no node, so that many machines can have the same file. The
// ports keep their defaults unless the operator has moved them.
func leafConfig(above uplink, port int) string {
	var b strings.Builder
	b.WriteString(fmt.Sprintf(nodeSection, "") + above.section())
	if port != DefaultPort {
		fmt.Fprintf(&b, "\nhttp: {listen: \"127.0.0.1:%d\"}\nadmin: {listen: \"127.0.0.1:%d\"}\n", port+dataPort, port+adminPort)
	}
	return b.String()
}
