package clients_test

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// recipes is the text of the manual's page about packages.
type recipes string

const recipesPage = "docs/connect/packages.md"

func currentRecipes(t *testing.T) recipes {
	page, err := os.ReadFile(testkit.InRepository(t, recipesPage))
	if err != nil {
		t.Fatal(err)
	}
	return recipes(page)
}

// releasedRecipes returns those of a release. Where it had none, today's follows, without the keys that 0.4 lacked.
func releasedRecipes(t *testing.T, commit string) recipes {
	page, err := exec.Command("git", "show", commit+":"+recipesPage).Output()
	if err != nil {
		t.Fatal(err)
	}
	added := regexp.MustCompile(`  (forward|stale_if_error): .*\n`).ReplaceAllString(string(currentRecipes(t)), "")
	return recipes(string(page) + strings.ReplaceAll(added, "8760h", "24h"))
}

// lines returns those of a mirror, after its name.
func (r recipes) lines(t *testing.T, name string) string {
	_, lines, found := strings.Cut(string(r), "```yaml\n- name: "+name+"\n")
	if !found {
		t.Fatalf("the manual has no recipe %s", name)
	}
	lines, _, _ = strings.Cut(lines, "```")
	return lines
}

// entry returns the download's mirror for the list of registries.
func (r recipes) entry(t *testing.T, d *download, listen string, separate bool) string {
	lines := r.lines(t, d.recipe)
	if d.logsIn() && separate {
		lines += "  credentials: separate\n"
	} else if d.logsIn() {
		lines += regexp.MustCompile(`  headers: .*\n`).FindString(r.lines(t, "private"))
	}
	if d.route == byHost {
		lines += "  server_names: [localhost]\n"
	}
	return "- name: " + d.name + "\n" + strings.NewReplacer("https://index.example", d.index.url, "https://files.example", d.index.files,
		"https://auth.example", d.index.files, "127.0.0.1:8081", listen, "Basic ${env.INDEX_LOGIN}", d.credential()).Replace(lines)
}

// A site is a node with a mirror for each download.
type site struct {
	*mirror
	name, sections string // with a parent in sections it is a leaf
	list           []*download
	hosts          map[*download]string
	separate       bool          // clients keep their own logins
	link           string        // to the program
	ahead          time.Duration // of its wall clock
}

func newSite(t *testing.T, name, sections string, list []*download) *site {
	link := filepath.Join(t.TempDir(), "edgecache")
	n := testkit.NewNode(t, link, freeAddress(t), freeAddress(t))
	n.WriteFile("leaf.token", nodesToken)
	s := &site{mirror: &mirror{node: &node{n}, t: t}, name: name, sections: sections, list: list,
		hosts: map[*download]string{}, link: link}
	shared := freeAddress(t)
	for _, d := range list {
		if s.hosts[d] = shared; d.route == byPort {
			s.hosts[d] = freeAddress(t)
		}
	}
	return s
}

// start runs this build with the manual's recipes.
func (s *site) start() { s.startWith(jumpingBinary(), currentRecipes(s.t)) }

func (s *site) startWith(program string, r recipes) {
	leaf := strings.HasPrefix(s.sections, "parent:")
	config := fmt.Sprintf("node: {name: %s}\nlog: {access: true}\nstore: {min_free: 0%%}\nadmin: {listen: %q}\nhttp: {listen: %q, drain: 0s, tokens: [{name: all, sha256: %q, scopes: [read]}]}\n%s\n%s:\n",
		s.name, s.Admin, s.Data, digest(nodesToken), s.sections, map[bool]string{false: "registries", true: "mirrors"}[leaf])
	for _, d := range s.list {
		if leaf {
			config += fmt.Sprintf("- {name: %s, listen: %q}\n", d.name, s.hosts[d])
		} else {
			config += r.entry(s.t, d, s.hosts[d], s.separate)
		}
	}
	s.Configure(config)
	s.WriteFile(testkit.WallOffset, fmt.Sprint(int(s.ahead.Seconds())))
	if err := cmp.Or(os.RemoveAll(s.link), os.Symlink(program, s.link)); err != nil {
		s.t.Fatal(err)
	}
	s.Start()
}

// ready also checks the node's clock, since copies would survive a week that has not passed.
func (s *site) ready() {
	s.wait()
	before := time.Now().Truncate(time.Second)
	res, err := http.Get("http://" + s.Admin + "/readyz")
	if err != nil {
		s.t.Fatal(err)
	}
	defer res.Body.Close()
	if date, err := http.ParseTime(res.Header.Get("Date")); err != nil || date.Sub(before) < s.ahead-time.Hour {
		s.t.Fatalf("the node's date is %s (error: %v), want it %s ahead", date, err, s.ahead)
	}
}

// crashForAWeek kills the node. At its next start a week has passed.
func (s *site) crashForAWeek() {
	s.crash()
	s.ahead += 7 * 24 * time.Hour
}

// newMembers returns a cluster, and the address for leaves.
func newMembers(t *testing.T, count int, list []*download) (members []*site, first string) {
	first = freeAddress(t)
	for peers := first; len(members) < count; peers = freeAddress(t) {
		gossip := fmt.Sprintf("gossip: {peer_listen: %q, listen: %q, join: [%q]}", peers, freeAddress(t), first)
		members = append(members, newSite(t, fmt.Sprint("edge-", len(members)+1), gossip, list))
	}
	return members, first
}

func startMembers(members []*site) {
	for _, m := range members {
		m.start()
	}
	for _, m := range members {
		m.ready()
		m.Await("the member knows all others", func() error {
			return m.shows(fmt.Sprintf(`edgecache_gossip_members{state="alive"} %d`, len(members)), "edgecache_gossip_synced 1")
		})
	}
}

// shows returns nil if the node's metrics have these lines.
func (m *mirror) shows(lines ...string) error {
	res, err := http.Get("http://" + m.Admin + "/metrics")
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	for _, line := range lines {
		if !strings.Contains(string(text), "\n"+line+"\n") {
			return fmt.Errorf("the metrics lack %s (error: %v)", line, err)
		}
	}
	return nil
}

// fill makes each download while its origin works.
func (s *site) fill() { s.each("up", func(d *download) *tool { return d.filler }) }

func (s *site) install(when string) { s.each(when, func(d *download) *tool { return &d.tool }) }

// atOnce is how many clients run side by side. With a silent origin they mostly wait.
const atOnce = 4

// each makes the downloads for which there is a client.
func (s *site) each(when string, client func(*download) *tool) {
	s.ready()
	earlier := len(s.Output())
	s.t.Run(when, func(t *testing.T) {
		var wg sync.WaitGroup
		slots := make(chan struct{}, atOnce)
		for _, d := range s.list {
			if client(d) == nil {
				continue
			}
			slots <- struct{}{}
			wg.Go(func() {
				defer func() { <-slots }()
				secret := map[bool]string{false: nodesToken, true: password}[s.separate]
				if !t.Run(d.name, func(t *testing.T) { d.run(t, client(d), s.hosts[d], secret) }) {
					requests := regexp.MustCompile(`mirror\W+`+d.name+`[ "].*\n`).FindAllString(s.Output()[earlier:], 20)
					t.Logf("the requests of %s:\n%s", d.name, strings.Join(requests, ""))
				}
			})
		}
		wg.Wait()
	})
}
