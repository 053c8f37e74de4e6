package micro_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/micro/go-micro/client/selector"
	"github.com/micro/go-micro/registry"

	edgecache "github.com/edgecache/edgecache/client/micro"
)

// NewRegistry stands for the function of go-micro's package etcd.
func (e *etcdServer) NewRegistry() registry.Registry { return e }

func TestTheExampleOfTheManual(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/connect/from-go-micro.md")
	must(t, err)
	source, err := os.ReadFile("doc_test.go")
	must(t, err)
	blocks := func(language string) [][]string {
		return regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	}
	for _, block := range blocks("go") {
		for line := range strings.Lines(strings.ReplaceAll(block[1], `"127.0.0.1:7400"`, "address")) {
			if !strings.Contains(string(source), "\t"+line) {
				t.Errorf("this test does not run the page's line %s", line)
			}
		}
	}
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1))
	address := startNode(t, strings.ReplaceAll(blocks("yaml")[0][1], "127.0.0.1:2379", etcd.address)).Data

	reg := edgecache.New(etcd.NewRegistry(), address)
	defer reg.Stop()
	s := selector.NewSelector(selector.Registry(reg))
	next, err := s.Select("greeter")
	defer s.Close()
	must(t, err)
	if n, err := next(); err != nil || n.Address != "127.0.0.1:9001" {
		t.Errorf("selected %+v, %v; want 127.0.0.1:9001", n, err)
	}
}
