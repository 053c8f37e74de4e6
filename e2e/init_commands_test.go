package e2e_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

var (
	printedCommand = regexp.MustCompile("`edgecache ([^`]*)`")
	labelInAlert   = regexp.MustCompile(`\{\{ \$labels\.(\w+) \}\}`)
	labelInSeries  = regexp.MustCompile(`(\w+)="([^"]*)"`)
)

// A paged operator has one member from init, whose stale_if_error is no longer than a freeze by default.
type paged struct {
	firstDay
	config   string // the operator's own copy, as a flag
	services string // the file of the registry apps
	member   *node
}

func newPaged(t *testing.T) *paged {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has all of 127.0.0.0/8 on its loopback")
	}
	p := &paged{firstDay: firstDay{t, filepath.Join(t.TempDir(), "cluster"), fourPorts(t)}, services: testkit.Files(t, "services.yaml", "")}
	p.register(20)
	const shared = "cache: {stale_if_error: 1h}\nregistries: [{name: apps, type: file, path: %q, warm: all}, {name: more, type: file, path: %q}]\n"
	p.init("127.0.0.2", "--shared", testkit.Files(t, "shared.yaml", fmt.Sprintf(shared, p.services, testkit.Files(t, "more.yaml", "services: []"))))
	p.member, p.config = p.start("127.0.0.2"), "--config="+filepath.Join(p.dir, "127.0.0.2", "edgecache.yaml")
	p.awaits(1, `"synced": true`, "members", p.config, "-o", "json")
	p.awaits(1, "20 instances", "get", "web", "--registry", "apps", p.config)
	return p
}

func (p *paged) register(instances int) {
	text := "services:\n  - name: web\n    instances:\n"
	for i := range instances {
		text += fmt.Sprintf("      - {address: 10.0.0.%d, port: 80}\n", i+1)
	}
	testkit.WriteFile(p.t, p.services+".new", text)
	if err := os.Rename(p.services+".new", p.services); err != nil {
		p.t.Fatal(err)
	}
}

// paste runs each command of a text, and returns how many there are. before prepares for each.
func (p *paged) paste(text string, before func()) int {
	p.t.Helper()
	commands := printedCommand.FindAllStringSubmatch(text, -1)
	for _, command := range commands {
		if !strings.Contains(command[1], " --config") { // it would go to the default port, which is not the test's
			p.t.Fatalf("%s names no node in:\n%s", command[0], text)
		}
		before()
		if code, stdout, stderr := commandOf(p.t, "sh", "-c", `"$0" `+command[1], program); code != 0 {
			p.t.Errorf("%s = %d\n%s%s", command[0], code, stdout, stderr)
		}
	}
	return len(commands)
}

// alerts returns the rules that init has written, by name, with the labels of the member's series that match.
func (p *paged) alerts(series string) map[string]string {
	p.t.Helper()
	folder := filepath.Join(p.dir, "operator", "prometheus")
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(folder, name))
		if err != nil {
			p.t.Fatal(err)
		}
		return string(text)
	}
	labels := map[string]string{"subject": "apps"}
	testkit.Eventually(p.t, "the member has the series", func() error {
		metrics, err := scrape("https://127.0.0.2:"+strconv.Itoa(p.port+1)+"/metrics", read("ca.pem"), read("metrics.token"))
		line := regexp.MustCompile(`(?m)^` + series + ` 1$`).FindString(metrics)
		if line == "" {
			return errors.Join(err, errors.New("it lacks "+series))
		}
		for _, label := range labelInSeries.FindAllStringSubmatch(line, -1) {
			labels[label[1]] = label[2]
		}
		return nil
	})
	rules := map[string]string{}
	for _, rule := range strings.Split(read("alerts.yaml"), "- alert: ")[1:] {
		name, _, _ := strings.Cut(rule, "\n")
		rules[name] = labelInAlert.ReplaceAllStringFunc(rule, func(found string) string { return labels[labelInAlert.FindStringSubmatch(found)[1]] })
	}
	return rules
}

func scrape(url, ca, token string) (string, error) {
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(ca))
	r, _ := http.NewRequest(http.MethodGet, url, nil)
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(token))
	resp, err := (&http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return string(text), err
}

func TestTheCommandsOfAlertsAndOfTheStatusRunAsPrinted(t *testing.T) {
	t.Parallel()
	p := newPaged(t)
	freeze := func(args ...string) func() {
		return func() { p.run(append([]string{"freeze", "--registry", "apps", p.config}, args...)...) }
	}
	unfreeze := func() { p.run("unfreeze", "--registry", "apps", p.config) }
	ran := 0
	for name, rule := range p.alerts(`edgecache_node_info\{.*\}`) {
		if regexp.MustCompile("[^`]edgecache [a-z]").MatchString(rule) {
			t.Errorf("%s has a command without backticks", name)
		}
		if name != "EdgecacheRegistryCollapsed" {
			ran += p.paste(rule, freeze())
		}
	}
	if ran < 5 {
		t.Errorf("the alerts have only %d commands", ran)
	}
	for want, begin := range map[string]func(){"edgecache unfreeze": freeze("web"), "--extend": freeze("--prefix", "w", "--for", "9m")} {
		unfreeze()
		begin()
		status := p.run("status", p.config)
		if !strings.Contains(status, want) || strings.Contains(status, p.member.config) { // the operator may be on another machine
			t.Errorf("%s with the operator's own flags expected:\n%s", want, status)
		}
		p.paste(status, begin)
		begin()
		p.paste(p.run("status", p.config, "-o", "json"), begin)
	}
}

func TestTheCommandForACollapseRunsAsPrinted(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	p := newPaged(t)
	<-time.After(time.Until(time.Now().Add(2 * time.Second).Truncate(time.Minute).Add(time.Minute + time.Second))) // the history has only full minutes
	p.register(2)
	alert := p.alerts(`edgecache_registry_collapsed\{.*registry="apps".*\}`)["EdgecacheRegistryCollapsed"]
	for _, text := range []string{alert, p.run("status", p.config)} {
		p.paste(text, func() { p.awaits(1, "2 instances", "get", "web", "--registry", "apps", p.config) })
		p.awaits(1, "20 instances", "get", "web", "--registry", "apps", p.config)
		p.run("unfreeze", "--registry", "apps", p.config)
	}
}
