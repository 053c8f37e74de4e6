package toolsearch_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/internal/toolsearch"
)

func TestTheBestToolComesFirst(t *testing.T) {
	s := selectTools(
		server("disk", "read_file_permissions: Reads a file", "read_file: Returns what a file has in it", "listDirectory", "parseHTMLPage", "shortenURLs"),
		server("home", "turn_on: Switches a lamp", "turn_off: Switches a lamp", "about", "Lamp: Is dim", "lamp: Shines with a warm light", "lamp_lamp: lamp lamp"),
		server("GitHub", "merge: Joins branches", "clone_repository"),
		server("中国", "a: 查询城市的天气预报", "b: 查询火车票的余票", "c: 气象和天文", "d: 获取Docker镜像"),
		document("x", `{"server":{"description":"Knows the tides"},"tools":[{"name":"e","annotations":{"title":"Next High Water"},
			"inputSchema":{"properties":{"harbourCode":{"type":["string"]},"unit":{"anyOf":[{"enum":[1,"fathom"]}]},"open":true}}}]}`))
	for query, want := range map[string]string{
		"Please read the file ~/notes.txt for me": "read_file",
		"listing of directories":                  "listDirectory",
		"list-directory":                          "listDirectory",
		"listdirectory":                           "listDirectory",
		"html":                                    "parseHTMLPage",
		"a url":                                   "shortenURLs",
		"turn the lamps off":                      "turn_off",
		"about":                                   "about",
		" lamp ":                                  "lamp",
		"Lamp":                                    "Lamp",
		"joined a branch":                         "merge",
		"github":                                  "merge",
		"repo":                                    "clone_repository",
		"北京明天的天气怎么样？":                             "a",
		"我想买票":                                    "b",
		"ｄｏｃｋｅｒ":                                  "d",
		"tide":                                    "e",
		"harbour":                                 "e",
		"fathoms":                                 "e",
		"next high water":                         "e",
		"what is it":                              "",
		"?! _ \xff":                               "",
	} {
		if got := names(s.Search(query, 1)); got != want {
			t.Errorf("%q finds %q, want %q", query, got, want)
		}
	}
}

func TestALimitCutsTheSameOrder(t *testing.T) {
	var all []toolsearch.Document
	for i := range 60 {
		all = append(all, server(fmt.Sprint("s", i), fmt.Sprintf("t%d: Digs%s", i, strings.Repeat(" deep", i*7%5))))
	}
	c := toolsearch.NewCorpus(toolsearch.ReadTools)
	c.Select(all[30:], plenty()) // so that the order of the index is another one
	s := c.Select(all, plenty())
	whole := s.Search("dig", 1000)
	if len(whole) != 60 || names(whole[:3]) != "t0 t5 t10" {
		t.Fatalf("found %s", names(whole))
	}
	for limit := 1; limit <= 60; limit++ {
		if got, want := names(s.Search("dig", limit)), names(whole[:limit]); got != want {
			t.Errorf("limit %d: %s, want %s", limit, got, want)
		}
	}
}
