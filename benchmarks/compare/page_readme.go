package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// The README has a table between the page's markers, which repeats some rows of the page.
const readmePath = "../README.md"

var readmeRows = []struct{ figure, what string }{
	{"site/hit", "CPU time: a page's hit"},
	{"site/mix", "CPU time: 80 % hits, 10 % passes, 10 % misses"},
	{"site/mix-http2", "the same over HTTP/2 and TLS"},
	{"site/user", "CPU time: a logged-in user's request, which passes"},
	{"site/miss-packed", "CPU time: a packed page's miss"},
	{"site/miss", "CPU time: a plain page's miss"},
	{"site/miss-small", "CPU time: a miss of 1 KB"},
	{"site/tail", "99th percentile of hits beside misses"},
	{"site/memory", "resident memory with 256 MiB of cache"},
}

// rankedRow finds our number, its unit and the ranking in a row of the page.
var rankedRow = regexp.MustCompile(`\(([\d. ]+) against [\d. ]+ (\S+)\).*` + peersBegin + `([^|]+) \|`)

// readmeTable leaves out the rows that have not been measured.
func (p *page) readmeTable() string {
	table := "| a web site with pages of 30 KB | edgecache | best peer | best peer with a disk |\n|---|--:|---|---|\n"
	for _, r := range readmeRows {
		m := rankedRow.FindStringSubmatch(p.rows[r.figure])
		if m == nil {
			continue
		}
		peers, withDisk := strings.Split(m[3], nextPeer), "none"
		if i := slices.IndexFunc(peers, func(peer string) bool { return !strings.Contains(peer, noDisk) }); i >= 0 {
			withDisk = withoutSetting(peers[i])
		}
		table += fmt.Sprintf("| %s | %s %s | %s | %s |\n", r.what, m[1], m[2], withoutSetting(peers[0]), withDisk)
	}
	return table
}

// withoutSetting shortens an item of a ranking to the program and its number.
func withoutSetting(peer string) string {
	name, number, _ := strings.Cut(peer, ": ")
	program, _, _ := strings.Cut(name, ",")
	return program + ", " + number
}

// readme returns the text of the README with the page's figures.
func (p *page) readme(path string) (string, error) {
	before, _, after, err := readMarked(path)
	return before + pageBegin + "\n" + p.readmeTable() + "\n" + pageEnd + after, err
}

func (p *page) writeReadme(path string) error {
	text, err := p.readme(path)
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o644)
}
