package deploy_test

import (
	"strings"
	"testing"
)

func TestTheImageIsATextOrItsParts(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ flag, value, want string }{
		{"--set", "image=example.com/edgecache:0.4", "image: example.com/edgecache:0.4\n"},
		{"--set", "image.tag=0.10", "image: edgecache:0.10\n"},
		{"--set-json", `image={"repository": "example.com/e", "tag": 20261231}`, "image: example.com/e:20261231\n"},
		{"--set", "image.pullPolicy=Always", "image: edgecache:latest\n          imagePullPolicy: Always\n"},
	} {
		if manifests, err := render(t, row.flag, row.value); err != nil || !strings.Contains(manifests, row.want) {
			t.Errorf("%s: the manifests lack %q: %v", row.value, row.want, err)
		}
	}
}

func TestTheUsualValuesReachOnlyTheirObjects(t *testing.T) {
	t.Parallel()
	manifests, err := render(t, append([]string{
		"--set", "service.type=LoadBalancer,podLabels.team=shop,podAnnotations.scrape=true",
		"--set", "env[0].name=OF_MEMBERS,env[0].value=a,leaves.env[0].name=OF_LEAVES,leaves.env[0].value=b",
	}, withLeaves...)...)
	if err != nil {
		t.Fatal(err)
	}
	const members, leaves = "StatefulSet/edgecache ", "DaemonSet/edgecache-leaves "
	for text, want := range map[string][]string{
		`"type": "LoadBalancer"`: {"Service/edgecache "},
		`"team": "shop"`:         {members, leaves},
		`"scrape": "true"`:       {members, leaves},
		`"name": "OF_MEMBERS"`:   {members},
		`"name": "OF_LEAVES"`:    {leaves},
	} {
		got := ""
		for _, o := range objects(t, manifests) {
			got += strings.Repeat(o.Kind+"/"+o.Metadata.Name+" ", strings.Count(string(o.JSON), text))
		}
		for _, name := range want {
			if !strings.Contains(got, name) || strings.Count(got, " ") != len(want) {
				t.Errorf("%s is in %q, want %q", text, got, want)
			}
		}
	}
}

func TestEachReleaseHasAKeyOfItsOwn(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ release, value, want string }{
		{"edgecache", "replicas=3", "edgecache-gossip"},
		{"edgecache-2", "kind=DaemonSet", "edgecache-2-gossip"},
		{"shop", "replicas=3", "shop-edgecache-gossip"},
		{"1234", "replicas=3", "edgecache-1234-gossip"},
		{"shop.eu", "replicas=3", "shop-eu-edgecache-gossip"},
		{"shop", "gossipSecret=edgecache-gossip", "edgecache-gossip"},
	} {
		if manifests, err := renderRelease(t, row.release, "--set", row.value); err != nil || !strings.Contains(manifests, `secretName: "`+row.want+`",`) {
			t.Errorf("%+v: the manifests lack that Secret: %v", row, err)
		}
	}
}
