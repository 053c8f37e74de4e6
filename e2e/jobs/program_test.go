//go:build linux

package jobs_test

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

const commandsPage = "docs/connect/profiles.md"

// recipesPage is in the manual of a release without profiles, and not in this one.
var recipesPage = path.Join("docs", "connect", "packages.md")

// A program is an edgecache with the page of its manual that says how to start a mirror.
type program struct {
	path              string
	commands, recipes string // one of them is empty
	plain             bool   // its recipes stay as they are printed, without the TTL of the jobs
}

// findProgram gives a program without profiles the recipes of the last release that had none.
func findProgram(t testing.TB, path string) program {
	switch {
	case *release:
		return releasedProgram(t, path, testkit.LastRelease)
	case !hasFlag(t, path, "--profile"):
		return releasedProgram(t, path, testkit.Release05)
	}
	page, err := os.ReadFile(testkit.InRepository(t, commandsPage))
	must(t, err)
	return program{path: path, commands: string(page)}
}

// releasedProgram gives a program the page of a release's manual.
func releasedProgram(t testing.TB, path, commit string) program {
	read := func(page string) string {
		text, err := exec.Command("git", "show", commit+":"+page).Output()
		must(t, err)
		return string(text)
	}
	if hasFlag(t, path, "--profile") {
		return program{path: path, commands: read(commandsPage)}
	}
	return program{path: path, recipes: read(recipesPage)}
}

func hasFlag(t testing.TB, path, name string) bool {
	help, err := exec.Command(path, "serve", "--help").Output()
	must(t, err)
	return strings.Contains(string(help), name)
}

// A setup says how a node gets the mirror origin.
type setup struct {
	flags      []string
	registries string // entries of the configuration file
	guarded    bool   // the configuration file must have the clients' token
}

// setup follows the manual. Mirrors that share a port stand in a file, beside one whose origin does not exist.
func (p program) setup(r *trial, listen, nowhere string) (s setup) {
	switch {
	case p.recipes != "":
		s = setup{registries: p.recipe(r, listen), guarded: r.job.holder == theNode}
	case r.job.route == byPort:
		s.flags = slices.Concat(p.command(r), r.job.flags, []string{"--listen", listen})
		if r.job.purges() && hasFlag(r.t, p.path, "--purge-from") {
			s.flags = append(s.flags, "--purge-from", insider)
		}
		if !r.job.saysTTL && !r.job.asPrinted {
			s.flags = append(s.flags, "--ttl", ttl.String())
		}
	default:
		s.registries = fmt.Sprintf("- name: origin\n  type: http\n  listen: %s\n  ttl: %s\n", listen, ttl)
		for pair := range slices.Chunk(p.command(r), 2) {
			s.registries += fmt.Sprintf(map[string]string{"--origin": "  address: %q\n", "--hosts": "  hosts: [%q]\n", "--profile": "  profile: %q\n"}[pair[0]], pair[1])
		}
	}
	if r.job.route == byHost {
		s.registries += "  server_names: [localhost]\n"
	}
	if r.job.route != byPort {
		s.registries += fmt.Sprintf("- {name: other, type: http, address: %q, listen: %q}\n", "http://"+nowhere, listen)
	}
	return s
}

var printedCommand = regexp.MustCompile("edgecache serve (--origin [^`|#\n]*)")

// hasTokenFile reports whether the node logs in with a file, as the manual's command for an API does.
func (j job) hasTokenFile() bool {
	return j.profile == "api" && j.holder == theNode && strings.HasPrefix(j.login, "Bearer ")
}

// command returns the flags of the manual's first command for the job, and those for its login.
func (p program) command(r *trial) []string {
	j := r.job
	for _, printed := range printedCommand.FindAllStringSubmatch(p.commands, -1) {
		flags := strings.Fields(r.origin.expand(printed[1]))
		if !strings.Contains(printed[1]+" ", "--profile "+j.profile+" ") || slices.Contains(flags, "api.token") != j.hasTokenFile() {
			continue
		}
		if at := slices.Index(flags, "--hosts"); at >= 0 && j.writer != nil { // Gitea has no second host
			flags = slices.Delete(flags, at, at+2)
		}
		switch {
		case j.holder == eachClient && j.profile != "api":
			flags = append(flags, "--credentials", "private")
		case j.holder == theNode && !j.hasTokenFile():
			flags = append(flags, "--header", "Authorization: "+j.loginTemplate(), "--client-token-file", "ci.token")
			if realm := r.origin.expand(j.realm); strings.HasPrefix(realm, r.origin.files) {
				flags = append(flags, "--hosts", realm)
			}
		}
		return flags
	}
	r.t.Fatalf("%s has no command for the job %s", commandsPage, j.name)
	return nil
}

// loginTemplate returns the node's Authorization, with its secret in the environment.
func (j job) loginTemplate() string {
	scheme, _, _ := strings.Cut(j.login, " ")
	return scheme + " ${env.INDEX_LOGIN}"
}

// ruleWithoutTTL matches a rule of a recipe up to its path, and what follows unless that is a TTL.
var ruleWithoutTTL = regexp.MustCompile(`(\{path: [^,}]*)(\}|, [^t])`)

// recipe returns the mirror as a release without profiles configures it.
func (p program) recipe(r *trial, listen string) string {
	j := r.job
	lines := "  type: http\n  address: https://index.example\n  listen: 127.0.0.1:8081\n" + j.settings
	if j.settings == "" {
		_, rest, found := strings.Cut(p.recipes, "```yaml\n- name: "+j.profile+"\n")
		if !found {
			r.t.Fatalf("%s of the release has no recipe %s", recipesPage, j.profile)
		}
		lines, _, _ = strings.Cut(rest, "```")
	}
	if !p.plain {
		if !strings.Contains(lines, `{path: "*",`) {
			lines = strings.Replace(lines, "}]\n", `}, {path: "*"}]`+"\n", 1)
		}
		lines = ruleWithoutTTL.ReplaceAllString(lines, "$1, ttl: "+ttl.String()+"$2")
	}
	switch {
	case j.hasTokenFile():
		lines += "  token_file: api.token\n"
	case j.holder == theNode:
		lines += fmt.Sprintf("  headers: {Authorization: %q}\n", j.loginTemplate())
	case j.holder == eachClient:
		lines += "  credentials: separate\n"
	}
	realm := cmp.Or(j.realm, "https://files.example/token")
	return "- name: origin\n" + r.origin.expand(strings.NewReplacer("https://auth.example/token", realm, "127.0.0.1:8081", listen).Replace(lines))
}

// jump returns how far the clocks can be put forward.
func jump(ahead time.Duration) time.Duration {
	if *ready != "" {
		return 0
	}
	return ahead
}

// checkClock looks at the date of a response, since copies would survive a week that has not passed.
func checkClock(t testing.TB, header http.Header, ahead time.Duration) {
	if date, err := http.ParseTime(header.Get("Date")); err != nil || ahead > 0 && time.Until(date) < ahead/2 {
		t.Fatalf("the cache's date is %s (error: %v), want it %s ahead", date, err, ahead)
	}
}
