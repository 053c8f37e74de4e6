package mcpconfig

import "encoding/json"

// CommandOf is the reverse of [PackageOf]: it returns the command line that runs a package
// of an entry. ok is false if the package takes arguments or variables, whose values an
// entry often lacks. It is also false if the package names a registry, because the command
// might then run a stranger's package of the same name.
func CommandOf(raw []byte) (command string, args []string, ok bool) {
	var p struct {
		Package
		RegistryBaseURL  string
		RuntimeArguments []json.RawMessage
	}
	if json.Unmarshal(raw, &p) != nil || p.Transport.Type != "stdio" || len(p.Arguments)+len(p.Environment)+len(p.RuntimeArguments) > 0 ||
		p.RegistryBaseURL != "" {
		return "", nil, false
	}
	name := p.Identifier
	if p.Version != "" {
		name += "@" + p.Version
	}
	switch p.RegistryType {
	case "npm":
		command, args = "npx", []string{"-y", name}
	case "pypi":
		command, args = "uvx", []string{name}
	}
	return command, args, PackageOf(command, args, nil) != nil
}
