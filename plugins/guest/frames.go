package guest

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	// namedFrame matches a line of wazero's stack trace: the module, the function and its type. A function
	// without a name has a dollar sign and its number there, which tells nobody anything. Only the host's module has a name.
	namedFrame = regexp.MustCompile(`(?m)^\t\.([^$\s].*?)\((?:[if]32|[if]64|v128|,)*\)(?: \S+)?$`)

	// ofRuntime matches the functions of the runtimes of Rust, Go and AssemblyScript. A panic passes through a dozen of them.
	ofRuntime = regexp.MustCompile(`^(<?(core|std|alloc|panic_abort)::|(__)?rust[_c]|abort$|runtime\.|wasm_(export|pc_f)_|~lib/)|\.command_export$`)
)

// functionsIn returns the innermost functions of a stack trace that have names. It names
// a recursion once, and the language's runtime only if there is nothing else.
func functionsIn(stack string) []string {
	const most = 4
	stack, _, _ = strings.Cut(stack, "\nGo runtime stack trace:")
	var all []string
	for _, frame := range namedFrame.FindAllStringSubmatch(stack, -1) {
		if name := brief(readable(frame[1])); !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	if own := slices.DeleteFunc(slices.Clone(all), ofRuntime.MatchString); len(own) > 0 {
		all = own
	}
	return all[:min(len(all), most)]
}

var (
	rustSymbol  = regexp.MustCompile(`^_ZN(.+)17h[0-9a-f]{16}E`)
	rustPart    = regexp.MustCompile(`^\d{1,4}`)
	rustHash    = regexp.MustCompile(`::h[0-9a-f]{16}\b.*| \(\.llvm\.\d+\)$`)
	rustEscapes = strings.NewReplacer("_$LT$", "<", "$LT$", "<", "$GT$", ">", "$RF$", "&", "$BP$", "*", "$LP$", "(", "$RP$", ")", "$C$", ",", "..", "::",
		"$u20$", " ", "$u5b$", "[", "$u5d$", "]", "_$u7b$", "{", "$u7b$", "{", "$u7d$", "}", "$u3b$", ";", "$u2b$", "+")

	goMethod = regexp.MustCompile(`\.__(\w+)_\.`) // Go's linker replaces the signs in (*T)
)

// readable returns a function's name as its author has written it. plugin build has the linker demangle Rust's
// names, but the library of an older Rust, and a module that was built by hand, have the legacy form.
func readable(name string) string {
	if symbol := rustSymbol.FindStringSubmatch(name); symbol != nil {
		var parts []string
		for rest := symbol[1]; rest != ""; {
			digits := rustPart.FindString(rest)
			n, err := strconv.Atoi(digits)
			if rest = rest[len(digits):]; err != nil || n > len(rest) {
				return name
			}
			parts, rest = append(parts, rest[:n]), rest[n:]
		}
		return rustEscapes.Replace(strings.Join(parts, "::"))
	}
	if rustHash.MatchString(name) {
		return rustEscapes.Replace(rustHash.ReplaceAllString(name, ""))
	}
	return goMethod.ReplaceAllString(name, ".(*$1).")
}
