package file_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry/file"
)

func TestTheUsualFilesOfMCPServersLoad(t *testing.T) {
	const (
		remote = `{"name":"a","version":"1.0.0","description":"A","remotes":[{"type":"streamable-http","url":"https://a.example/weather/mcp"}]}`
		web    = "a 1 https://a.example/weather/mcp;"
	)
	for text, want := range map[string]string{
		remote: web,
		"[" + remote + "," + strings.Replace(remote, "1.0.0", "2.0.0", 1) + "]":                       "a 2 https://a.example/weather/mcp;",
		`{"servers":[{"server":` + remote + `,"_meta":{}}],"metadata":{}}`:                            web,
		`{"name":"a","version":"1.0.0","description":"A"}`:                                            "a 1;",
		`{"mcpServers":{"b":{"command":"node","args":["x.js"]},"c":{"command":"x","disabled":true}}}`: "b 1;",
		`{"mcpServers":{}}`: "",
		`{"editor.tabSize":2,"mcp":{"servers":{"a":{"url":"https://a.example/weather/mcp"}}}}`:                            web,
		"// mine\r\n{\"inputs\":[],/* \" */\"servers\":{\"a\":{\"url\":\"https://a.example/weather/mcp\", // it\r\n},},}": web,
		"mcpServers:\n  a:\n    url: https://a.example/weather/mcp\n":                                                     web,
		`[{"name":"a","instances":[{"url":"https://a.example/weather/mcp"}],"metadata":{"description":"servers"}}]`:       "a 0 https://a.example/weather/mcp;",
	} {
		records, err := file.Parse([]byte(text), file.FormatAuto)
		got := ""
		for _, rec := range records {
			got += fmt.Sprint(rec.Key.Name, " ", len(rec.Versions))
			for _, in := range rec.Instances {
				got += " " + in.Main().URL
			}
			got += ";"
		}
		if err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestErrorsInFilesOfMCPServersHaveNoSecrets(t *testing.T) {
	for text, want := range map[string]string{
		"{ // mine\n\"mcpServers\":{\"a\":{\"env\":{\"K\":\"HUSH\" \"L\":1}}}}": "line 2, column 38",
		"{'mcpServers':{'a':{'env':{'K':'HUSH' 'L':1}}}}":                       "line 1, column",
		"mcpServers:\n  a:\n    env: {K: HUSH: x\n":                             "may have a secret",
		`{"mcpServers":{"a":{"url":"https://me:HUSH/x@a.example"}}}`:            `server "a": url: not understood`,
		"```json {\"name\":\"a\",\"remotes\":[\"HUSH\"]}":                       "may have a secret",
		"{mcpServers: [HUSH]}":                                                  "a server for each name",
		`{"mcpServers":{"a":"HUSH"}}`:                                           `"command" or "url" expected`,
		`{"servers":[{"name":"a"},{"name":"a"}]}`:                               "there twice",
	} {
		if _, err := file.Parse([]byte(text), file.FormatAuto); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "HUSH") {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}
