package nacos_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func TestALongListIsReadToItsEnd(t *testing.T) {
	const services = 20_001 // one more than a page has
	for _, row := range []struct {
		major     int
		transport string
		group     string
		want      string
	}{
		{3, "grpc", group, "svc-20000"}, {2, "http", group, "svc-20000"}, {3, "grpc", "*", group + "@@svc-20000"}, {1, "http", "*", group + "@@svc-20000"},
	} {
		t.Run(fmt.Sprintf("version %d over %s, group %s", row.major, row.transport, row.group), func(t *testing.T) {
			server, o := start(t, nacostest.Options{Major: row.major})
			t.Cleanup(server.Close)
			for i := range services {
				server.Put(inGroup(fmt.Sprintf("svc-%05d", i)))
			}
			server.Put(nacostest.Service{Group: "OTHER", Name: "web"})
			o.Transport, o.Group = row.transport, row.group
			names, err := open(t, o).List(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			want := services
			if row.group == "*" {
				want++
			}
			if len(names) != want || !slices.Contains(names, row.want) {
				t.Errorf("got %d names, want %d with %s", len(names), want, row.want)
			}
		})
	}
}

func TestNamesThatNacosCannotHaveAreNotFound(t *testing.T) {
	server, o := start(t, nacostest.Options{Major: 3})
	t.Cleanup(server.Close)
	s := open(t, o)
	if err := server.Break(nacostest.Refuse); err != nil { // so nobody is asked
		t.Fatal(err)
	}
	for _, name := range []string{"a b", "a@@b", ""} {
		if _, err := lookup(t, s, name); !isNotFound(err) || !s.Excludes(name) {
			t.Errorf("%q: got %v, want ErrNotFound", name, err)
		}
	}
	o.Group = "*"
	if _, err := lookup(t, open(t, o), "web"); !isNotFound(err) {
		t.Errorf("without a group: got %v, want ErrNotFound", err)
	}
}

func TestPagesThatShiftOrRepeatAreNoList(t *testing.T) {
	const path = "/v3/admin/ns/service/list?pageNo=%d&pageSize=20000"
	page := func(total int, name string) string {
		return fmt.Sprintf(`{"code":0,"data":{"totalCount":%d,"pageItems":[{"name":%q,"groupName":"DEFAULT_GROUP"}]}}`, total, name)
	}
	for name, row := range map[string]struct {
		first, second string
		whole         bool
	}{
		"two pages": {page(2, "a"), page(2, "b"), true}, "shifted": {page(3, "a"), page(2, "c"), false}, "repeated": {page(2, "a"), page(2, "a"), false},
	} {
		s := open(t, scripted(t, map[string]string{fmt.Sprintf(path, 1): row.first, fmt.Sprintf(path, 2): row.second}))
		if names, err := s.List(t.Context()); (err == nil) != row.whole {
			t.Errorf("%s: %q, %v", name, names, err)
		}
	}
}
