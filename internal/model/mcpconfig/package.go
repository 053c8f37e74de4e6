package mcpconfig

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

// A Package is a package in the form of MCP registries.
type Package struct {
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

// packageNames matches the name of a package with its version, if it has one. It
// matches no options, files and addresses.
var packageNames = map[string]*regexp.Regexp{
	"npx": regexp.MustCompile(`^((?:@[\w.-]+/)?\w[\w.-]*)(?:@([\w.+-]+))?$`),
	"uvx": regexp.MustCompile(`^(\w[\w.-]*)(?:(?:==|@)([\w.+-]+))?$`),
}

// PackageOf returns the package that a command line runs, or nil if that is not
// certain. environment has the names of its variables. Their values are often secret,
// so clients have to set their own.
func PackageOf(command string, args, environment []string) *Package {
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
	p := &Package{RegistryType: "npm", Identifier: name[1], Version: name[2], RuntimeHint: command, Transport: transport{"stdio"}}
	if command == "uvx" {
		p.RegistryType = "pypi"
	}
	if p.Version != "" && (p.Version[0] < '0' || p.Version[0] > '9') {
		p.Version = "" // latest and other tags are no versions
	}
	p.Arguments = argumentsOf(args[1:])
	for _, name := range environment {
		if name = bareName(name); name != "" {
			p.Environment = append(p.Environment, variable{name})
		}
	}
	return p
}

// argumentsOf returns the arguments of a command line without their values, which are
// often secret. Clients have to give their own. Only the names of options stay.
func argumentsOf(args []string) (list []argument) {
	hint := ""
	for i, text := range args {
		switch found := optionIn(text, hint); {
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
