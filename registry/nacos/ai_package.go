package nacos

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A localConfig says how clients start an MCP server on their own machine, in
// the form that they have in their own configuration.
type localConfig struct {
	Servers map[string]struct {
		Command string
		Args    []string
		Env     map[string]json.RawMessage
	} `json:"mcpServers"`
}

// A serverPackage is a package in the form of MCP registries.
type serverPackage struct {
	RegistryType string     `json:"registryType"`
	Identifier   string     `json:"identifier"`
	Version      string     `json:"version,omitempty"`
	RuntimeHint  string     `json:"runtimeHint"`
	Transport    transport  `json:"transport"`
	Arguments    []argument `json:"packageArguments,omitempty"`
	Environment  []variable `json:"environmentVariables,omitempty"`
}

type (
	transport struct {
		Type string `json:"type"`
	}
	argument struct {
		Type       string `json:"type"`
		Name       string `json:"name,omitempty"`
		Value      string `json:"value,omitempty"`
		ValueHint  string `json:"valueHint,omitempty"`
		IsRequired bool   `json:"isRequired,omitempty"`
	}
	variable struct {
		Name string `json:"name"`
	}
)

// packages returns the packages that clients can install: those that Nacos has,
// or else the one that the command line names.
func (s *mcpServer) packages() []json.RawMessage {
	var out []json.RawMessage
	for _, p := range s.Packages {
		if len(p) == 0 || p[0] != '{' {
			continue
		}
		p = withoutNulls(p)
		var said struct{ Transport json.RawMessage }
		if unmarshal(p, &said) == nil && said.Transport == nil && s.Protocol == protocolStdio && len(p) > len("{}") {
			// Nacos does not know this field, and registries always have it.
			p = append(bytes.TrimSuffix(p, []byte("}")), `,"transport":{"type":"stdio"}}`...)
		}
		out = append(out, p)
	}
	if len(out) > 0 || len(s.LocalServerConfig.Servers) != 1 {
		return out
	}
	for _, srv := range s.LocalServerConfig.Servers {
		if p := packageOf(srv.Command, srv.Args); p != nil {
			// The values are often secret, and clients have to set their own.
			for _, name := range slices.Sorted(maps.Keys(srv.Env)) {
				p.Environment = append(p.Environment, variable{name})
			}
			if raw, err := marshal(p); err == nil {
				out = append(out, raw)
			}
		}
	}
	return out
}

// packageNames matches the name of a package with its version, if it has one. It
// matches no options, files and addresses.
var packageNames = map[string]*regexp.Regexp{
	"npx": regexp.MustCompile(`^((?:@[\w.-]+/)?\w[\w.-]*)(?:@([\w.+-]+))?$`),
	"uvx": regexp.MustCompile(`^(\w[\w.-]*)(?:(?:==|@)([\w.+-]+))?$`),
}

// packageOf returns the package that a command line runs, or nil if that is not
// certain.
func packageOf(command string, args []string) *serverPackage {
	if command == "npx" && len(args) > 0 && (args[0] == "-y" || args[0] == "--yes") {
		args = args[1:]
	}
	if packageNames[command] == nil || len(args) == 0 {
		return nil
	}
	name := packageNames[command].FindStringSubmatch(args[0])
	if name == nil {
		return nil
	}
	p := &serverPackage{RegistryType: "npm", Identifier: name[1], Version: name[2], RuntimeHint: command, Transport: transport{protocolStdio}}
	if command == "uvx" {
		p.RegistryType = "pypi"
	}
	if p.Version != "" && (p.Version[0] < '0' || p.Version[0] > '9') {
		p.Version = "" // latest and other tags are no versions
	}
	p.Arguments = argumentsOf(args[1:])
	return p
}

// option matches the name of an option, and the sign that joins a value to it.
var option = regexp.MustCompile(`^(-[A-Za-z]|--[A-Za-z][A-Za-z0-9_.-]*)(=|$)`)

// argumentsOf returns the arguments of a command line without their values, which are
// often secret. Clients have to give their own. Only the names of options stay.
func argumentsOf(args []string) (list []argument) {
	hint := ""
	for i, text := range args {
		switch found := option.FindStringSubmatch(text); {
		case found == nil:
			list = append(list, argument{Type: "positional", ValueHint: cmp.Or(hint, "argument_"+strconv.Itoa(i+1)), IsRequired: true})
			hint = ""
		case found[2] == "=":
			list, hint = append(list, argument{Type: "named", Name: found[1], IsRequired: true}), ""
		default:
			list, hint = append(list, argument{Type: "positional", Value: text}), strings.TrimLeft(text, "-")
		}
	}
	return list
}
