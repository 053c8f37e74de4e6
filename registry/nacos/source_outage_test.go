//go:build linux

package nacos_test

import (
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nacosclient"
)

var allClients = flag.Bool("all-clients", false, "also start Spring Boot and the clients for Go and Python in an outage, and kill the node")

// Each subtest has processes of its own, with empty disks.
func TestNewProcessesStartDuringAnOutage(t *testing.T) {
	l, languages := newFaceLab(t), []string{"java", "node"}
	if *allClients {
		languages = nacosclient.Languages
	}
	stock := url.Values{"serviceName": {"stock"}, "ip": {"127.0.0.2"}, "port": {"80"},
		"metadata": {`{"preserved.heart.beat.timeout":"3600000","preserved.ip.delete.timeout":"3600000"}`}}
	l.server.does(t, http.MethodPost, "/v3/client/ns/instance", stock)
	t.Cleanup(func() { l.server.does(t, http.MethodDelete, "/v3/client/ns/instance", stock) })
	l.server.does(t, http.MethodPost, "/v3/admin/cs/config", url.Values{"dataId": {"shop.properties"}, "groupName": {"DEFAULT_GROUP"}, "content": {"pool=8"}})

	l.startNode()
	for _, language := range languages {
		t.Run(language+" before", func(t *testing.T) { l.startsProgram(t, language) })
	}
	if *allClients {
		t.Run("Spring Boot before", l.startsSpring)
	}
	end := l.outage()
	if *allClients {
		l.node.Kill()
	} else {
		l.node.Terminate()
	}
	l.startNode()
	for _, language := range languages {
		t.Run(language+" in the outage", func(t *testing.T) { l.startsProgram(t, language) })
	}
	if *allClients {
		t.Run("Spring Boot in the outage", func(t *testing.T) {
			l.startsSpring(t)
			end()
			testkit.Until(t, "it has registered", func() bool {
				return strings.Contains(string(l.server.does(t, http.MethodGet, "/v3/client/ns/instance/list", url.Values{"serviceName": {"shop"}})), "127.0.0.1")
			})
		})
	}
}

func (l *faceLab) startsProgram(t *testing.T, language string) {
	sdk := nacosclient.StartSDK(t, language)
	for _, step := range []struct{ operation, name, value, want string }{
		{"open", reader, faceToken + ":" + readerPassword, ""},
		{"config", "shop.properties", "", "pool=8"},
		{"config", "missing", "", ""},
		{"listen", "shop.properties", "", ""},
		{"lookup", "stock", "", "[80]"},
	} {
		testkit.Eventually(t, step.operation+" "+step.name, func() error {
			got, err := sdk(t.Context(), nacosclient.Request{Client: "shop", Server: l.listen, Operation: step.operation, Name: step.name, Value: step.value})
			if err == nil && got != step.want {
				err = fmt.Errorf("%q, want %q", got, step.want)
			}
			return err
		})
	}
}

// startsSpring uses the properties that the manual shows.
func (l *faceLab) startsSpring(t *testing.T) {
	page, err := os.ReadFile("../../docs/connect/nacos-clients.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## Start applications while Nacos is down\n")
	_, block, _ := strings.Cut(section, "```properties\n")
	block, _, _ = strings.Cut(block, "```")
	login := fmt.Sprintf("spring.cloud.nacos.username=%s\nspring.cloud.nacos.password=%s:%s\n", administrator, faceToken, administratorPassword)
	if got := nacosclient.StartSpring(t, strings.ReplaceAll(block, "127.0.0.1:8848", l.listen)+login); got != "pool=8 [80]" {
		t.Errorf("the application has %s", got)
	}
}
