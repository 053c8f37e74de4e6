package main

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/a2a"
	"github.com/edgecache/edgecache/http/apitest"
	"github.com/edgecache/edgecache/http/catalog"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/mcp"
	"github.com/edgecache/edgecache/http/prometheus"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

var update = flag.Bool("update", false, "write the manual's page of commands")

const flagTable = "\n| flag | meaning |\n|---|---|\n"

func TestTheManualHasEveryCommandAndFlag(t *testing.T) {
	root, asking := rootCommand(&cli.Globals{}), &cobra.Command{}
	(&cli.Globals{}).ClientFlags(asking)
	var commands []*cobra.Command
	index := "\n## Commands\n\n"
	for _, group := range append(root.Groups(), &cobra.Group{Title: "Other:"}) { // the last is for commands without a group
		first := len(commands)
		for _, top := range root.Commands() {
			if top.GroupID == group.ID {
				commands = append(commands, withSubcommands(top)...)
			}
		}
		index += "- " + group.Title + " " + linksTo(commands[first:]...) + "\n"
	}
	// Readers look for the flags of a node under serve, and not under check or doctor.
	serve, _, err := root.Find([]string{"serve"})
	if err != nil {
		t.Fatal(err)
	}
	page := commandPage{asking: asking.PersistentFlags(), homes: map[string]*cobra.Command{}}
	serve.LocalFlags().VisitAll(func(f *pflag.Flag) { page.homes[flagRow(f)] = serve })

	text := index + "\n## Flags for asking a node\n\nAll commands have these flags, except " + linksTo(slices.DeleteFunc(slices.Clone(commands), asksANode)...) + ".\n" + flagTable
	page.asking.VisitAll(func(f *pflag.Flag) { text += flagRow(f) })
	text += "\n## Each command\n"
	for _, c := range commands {
		text += page.section(c)
	}
	testkit.Generated(t, "reference/cli.md", "go test ./cmd/edgecache -run EveryCommand -update", text, *update)
}

// groups are commands that only print their help, and have subcommands.
var groups = []string{"keyring", "plugin", "token"}

func withSubcommands(c *cobra.Command) (all []*cobra.Command) {
	if c.Hidden {
		return nil
	}
	if !slices.Contains(groups, c.Name()) {
		all = append(all, c)
	}
	for _, sub := range c.Commands() {
		all = append(all, withSubcommands(sub)...)
	}
	return all
}

func asksANode(c *cobra.Command) bool { return c.Flag("address") != nil }

func commandName(c *cobra.Command) string { return strings.TrimPrefix(c.CommandPath(), "edgecache ") }

func linksTo(commands ...*cobra.Command) string {
	var links []string
	for _, c := range commands {
		links = append(links, fmt.Sprintf("[`%s`](#%s)", commandName(c), strings.ReplaceAll(commandName(c), " ", "-")))
	}
	return strings.Join(links, ", ")
}

// A commandPage explains a group of flags once, and links to that place from other commands.
type commandPage struct {
	asking *pflag.FlagSet            // the flags of all commands that ask a node
	homes  map[string]*cobra.Command // for a flag's row, the command whose table has it
}

// section returns what --help says of a command.
func (p commandPage) section(c *cobra.Command) string {
	var flags []*pflag.Flag
	borrowed := map[*cobra.Command][]string{}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if same := p.asking.Lookup(f.Name); f.Hidden || asksANode(c) && same != nil && same.Usage == f.Usage {
			return
		}
		flags = append(flags, f)
		home := cmp.Or(p.homes[flagRow(f)], c)
		p.homes[flagRow(f)] = home
		borrowed[home] = append(borrowed[home], "`--"+f.Name+"`")
	})
	rows, links := "", ""
	for _, f := range flags {
		home := p.homes[flagRow(f)]
		if names := borrowed[home]; home == c || len(names) < 3 { // a link would cost the reader more than two rows
			rows += flagRow(f)
		} else if names[0] == "`--"+f.Name+"`" {
			links += "\nAs in " + linksTo(home) + ": " + strings.Join(names, ", ") + ".\n"
		}
	}

	text := "\n### " + commandName(c) + "\n\n"
	if usage := strings.TrimSuffix(c.UseLine(), " [flags]"); usage != c.CommandPath() {
		text += "`" + usage + "`\n\n"
	}
	text += testkit.Prose(cmp.Or(c.Long, c.Short+".")) + "\n"
	if rows != "" {
		text += flagTable + rows
	}
	return text + links
}

func flagRow(f *pflag.Flag) string {
	names, meaning := "`--"+f.Name+"`", testkit.Prose(f.Usage)
	if f.Shorthand != "" {
		names += " `-" + f.Shorthand + "`"
	}
	if !slices.Contains([]string{"", "[]", "{}", "false", "0", "0s"}, f.DefValue) {
		meaning += " (default `" + strings.Replace(strings.Trim(f.DefValue, "[]"), "m0s", "m", 1) + "`)"
	}
	return fmt.Sprintf("| %s | %s |\n", names, meaning)
}

// namedCommand matches a command in a sentence or a table. Those in blocks are run by e2e/manual_test.go.
var namedCommand = regexp.MustCompile("`edgecache ([a-z][^`]*)`")

func TestTheGuideNamesOnlyCommandsAndFlagsThatExist(t *testing.T) {
	pages, _ := filepath.Glob("../../docs/guide/*.md") // the pattern is valid
	named := 0
	for _, page := range append(pages, "../../README.md") {
		for _, found := range namedCommand.FindAllStringSubmatch(string(contentOf(t, page)), -1) {
			named++
			c, args, err := rootCommand(&cli.Globals{}).Find(strings.Fields(found[1]))
			if err == nil {
				err = c.ParseFlags(args)
			}
			if err != nil || c.Parent() == nil || slices.Contains(groups, c.Name()) {
				t.Errorf("%s has %s, which is no command: %v", page, found[0], err)
			}
		}
	}
	if named < 20 {
		t.Errorf("only %d commands were found", named)
	}
}

// `make jobs` runs the commands of the page of profiles with real clients.
func TestTheReadmesCommandsForMirrorsAreThoseOfTheJobs(t *testing.T) {
	commands := regexp.MustCompile("`edgecache serve --origin [^`]*`").FindAllString(string(contentOf(t, "../../README.md")), -1)
	for _, command := range commands {
		if !strings.Contains(string(contentOf(t, "../../docs/connect/profiles.md")), command) {
			t.Errorf("no job runs %s", command)
		}
	}
	if len(commands) == 0 {
		t.Error("the README has no table of jobs")
	}
}

// TestTheManualHasEveryRoute compares the tables of both ports with
// docs/openapi.yaml. The tests of package http compare that with the server.
func TestTheManualHasEveryRoute(t *testing.T) {
	spec, err := apitest.Load("../../docs/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	program := map[bool][]string{} // true: only the admin port has the route
	for _, p := range spec.Paths {
		for _, method := range p.Methods() {
			if method == "HEAD" {
				continue
			}
			route := method + " " + p.Template
			if p.AdminOnly() {
				route += " " + scopesOf(spec, p.Operation(method))
			}
			program[p.AdminOnly()] = append(program[p.AdminOnly()], route)
		}
	}
	var data, admin []string
	for _, row := range testkit.ManualRows(t, "reference/api.md", "| request | answer |") {
		data = append(data, testkit.CodeSpans(row[0])...)
	}
	for _, row := range testkit.ManualRows(t, "reference/api.md", "| request | scope | answer |") {
		for _, route := range testkit.CodeSpans(row[0]) {
			admin = append(admin, route+" "+strings.Join(testkit.CodeSpans(row[1]), " "))
		}
	}
	testkit.SameWords(t, "the data port's", program[false], data)
	testkit.SameWords(t, "the admin port's", program[true], admin)
}

// TestTheManualHasEveryRouteOfOtherProtocols compares the routes of the faces
// with docs/openapi.yaml, and that with the table of the manual.
func TestTheManualHasEveryRouteOfOtherProtocols(t *testing.T) {
	testkit.WithoutRace(t)
	manual := map[string][]string{}
	for _, row := range testkit.ManualRows(t, "reference/api.md", "| request | protocol | answer |") {
		of := testkit.CodeSpans(row[1])[0]
		manual[of] = append(manual[of], testkit.CodeSpans(row[0])...)
	}
	var names []string
	for _, f := range []face.Face{a2a.Face(), catalog.Face(), consul.New(consul.Options{}), mcp.New(""), mcp.Endpoint(""), prometheus.Face()} {
		names = append(names, f.Name)
		spec, err := apitest.LoadFace("../../docs/openapi.yaml", f.Name)
		if err != nil {
			t.Fatal(err)
		}
		var declared []string
		for _, p := range spec.Paths {
			declared = append(declared, p.Methods()[0]+" "+p.Template)
		}
		testkit.SameWords(t, "the route of "+f.Name, declared, manual[f.Name])
		for _, r := range f.Routes {
			// The face of MCP registries divides the rest of a path itself, and has
			// the same routes under /v0.
			pattern := strings.Replace(r.Method+" "+strings.TrimSuffix(r.Pattern, "{rest}"), "/v0/", "/v0.1/", 1)
			if !slices.ContainsFunc(declared, func(d string) bool {
				return d == pattern || strings.HasSuffix(pattern, "/") && strings.HasPrefix(d, pattern)
			}) {
				t.Errorf("docs/openapi.yaml lacks the route %s %s", r.Method, r.Pattern)
			}
		}
	}
	testkit.SameWords(t, "the protocol", httpd.FaceNames, names)
}

// TestTheManualHasEveryFieldAndError compares more tables with
// docs/openapi.yaml.
func TestTheManualHasEveryFieldAndError(t *testing.T) {
	spec, err := apitest.Load("../../docs/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	components := spec.Root["components"].(map[string]any)["schemas"].(map[string]any)
	properties := func(schema string) map[string]any {
		return components[schema].(map[string]any)["properties"].(map[string]any)
	}
	first := func(heading string) (words []string) {
		for _, row := range testkit.ManualRows(t, "reference/api.md", heading) {
			words = append(words, testkit.CodeSpans(row[0])...)
		}
		return words
	}
	for _, schema := range []string{"Service", "Instance", "Endpoint", "Version"} {
		program := slices.Collect(maps.Keys(properties(schema)))
		testkit.SameWords(t, "the field of "+schema, program, first("| "+strings.ToLower(schema)+" | meaning |"))
	}
	var errs, parameters []string
	for _, word := range properties("Problem")["type"].(map[string]any)["enum"].([]any) {
		errs = append(errs, strings.TrimPrefix(word.(string), "urn:edgecache:"))
	}
	testkit.SameWords(t, "the error", errs, first("| type | status | meaning |"))
	for _, p := range spec.Parameters(spec.Find("/v1/services/web").Operation("GET")) {
		if p["in"] == "query" {
			parameters = append(parameters, p["name"].(string))
		}
	}
	testkit.SameWords(t, "the parameter", parameters, first("| parameter | selects |"))
}

func TestTheManualHasEveryExitCode(t *testing.T) {
	meanings := map[string]string{
		"ExitDone": "done", "ExitFailed": "failed", "ExitUsage": "wrong usage",
		"ExitNotFound": "not found", "ExitUnconfirmed": "not confirmed", "ExitMissed": "missed a limit",
		"ExitLeftBehind": "has left its cluster",
	}
	manual := map[string]string{}
	var named, program []string
	for _, row := range testkit.ManualRows(t, "reference/cli.md", "| exit code | meaning |") {
		manual[row[0]], named = row[1], append(named, row[0])
	}
	for _, constant := range regexp.MustCompile(`(?m)^\t(Exit\w+) += (\d+)`).FindAllStringSubmatch(string(contentOf(t, "internal/cli/exit.go")), -1) {
		name, code := constant[1], constant[2]
		program = append(program, code)
		if want, known := meanings[name]; !known || !strings.Contains(manual[code], want) {
			t.Errorf("%s is %s, which the manual explains as %q, want %q", name, code, manual[code], want)
		}
	}
	testkit.SameWords(t, "the exit code", program, named)
}

func TestTheManualHasTheStatusesOfEveryError(t *testing.T) {
	var manual []string
	for _, row := range testkit.ManualRows(t, "reference/api.md", "| type | status | meaning |") {
		words, statuses := testkit.CodeSpans(row[0]), strings.Split(row[1], ", ")
		for _, word := range words {
			for _, status := range statuses {
				manual = append(manual, word+" "+status)
			}
		}
	}
	testkit.SameWords(t, "the error", errorStatuses(t), manual)
}

// TestOpenAPIHasTheStatusesOfEveryError looks at the types that the descriptions of responses name.
func TestOpenAPIHasTheStatusesOfEveryError(t *testing.T) {
	spec, err := apitest.Load("../../docs/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	program := errorStatuses(t)
	shared := spec.Root["components"].(map[string]any)["responses"].(map[string]any)
	declared := map[string]bool{}
	declare := func(status string, response map[string]any) {
		if ref, ok := response["$ref"].(string); ok {
			response = shared[strings.TrimPrefix(ref, "#/components/responses/")].(map[string]any)
		}
		for _, word := range testkit.CodeSpans(response["description"].(string)) {
			if slices.ContainsFunc(program, func(pair string) bool { return strings.HasPrefix(pair, word+" ") }) {
				declared[word+" "+status] = true
			}
		}
	}
	for _, p := range spec.Paths {
		for _, method := range p.Methods() {
			responses, _ := p.Operation(method)["responses"].(map[string]any)
			for status, response := range responses {
				declare(status, response.(map[string]any))
			}
		}
	}
	// The introduction has the errors that any request may get, as in "500 `internal`".
	introduction := spec.Root["info"].(map[string]any)["description"].(string)
	for _, found := range regexp.MustCompile("(\\d{3})\\s`([a-z-]+)`").FindAllStringSubmatch(introduction, -1) {
		declared[found[2]+" "+found[1]] = true
	}
	testkit.SameWords(t, "in openapi.yaml the error", program, slices.Collect(maps.Keys(declared)))
}

// errorStatuses returns each type of error with each of its statuses, as in "too-large 413". It
// reads the source, because the kinds are variables that no list holds.
func errorStatuses(t *testing.T) (pairs []string) {
	t.Helper()
	statuses := map[string]int{}
	for status := http.StatusBadRequest; status < 600; status++ {
		statuses[strings.ReplaceAll(http.StatusText(status), " ", "")] = status
	}
	source := string(contentOf(t, "../../http/internal/problem/kind.go"))
	for _, kind := range regexp.MustCompile(`fasthttp\.Status(\w+), "([a-z-]+)"`).FindAllStringSubmatch(source, -1) {
		pairs = append(pairs, fmt.Sprint(kind[2], " ", statuses[kind[1]]))
	}
	slices.Sort(pairs)
	return slices.Compact(pairs)
}

// scopesOf returns the scopes that allow an operation, apart from admin.
func scopesOf(spec *apitest.Spec, op map[string]any) string {
	if spec.Allows(op) {
		return "" // nobody needs a token
	}
	var scopes []string
	for _, scope := range []string{"invalidate", "read", "metrics"} {
		if spec.Allows(op, scope) {
			scopes = append(scopes, scope)
		}
	}
	if len(scopes) == 0 {
		return "admin"
	}
	return strings.Join(scopes, " ")
}

// A generated client refuses an answer with a kind that the specification lacks.
func TestTheDocumentedKindsOfRegistriesIncludeMirrors(t *testing.T) {
	spec, err := os.ReadFile("../../docs/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	kinds := regexp.MustCompile(`enum: \[service, .*` + string(registry.KindKeys) + `.*?\]`).FindString(string(spec))
	if !strings.Contains(kinds, string(registry.KindResponse)) {
		t.Errorf("no %s in %q", registry.KindResponse, kinds)
	}
}
