package paging_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/paging"
	"github.com/edgecache/edgecache/registry"
)

// list reads names of one letter each. The page after x fails, and the page after
// y is empty but promises more.
func list(letters string) func(*registry.NamesQuery) (registry.NamesPage, error) {
	return func(q *registry.NamesQuery) (page registry.NamesPage, err error) {
		switch q.After {
		case "x":
			return registry.NamesPage{Rows: []registry.NameRow{{Name: "z"}}, More: true}, errors.New("down")
		case "y":
			return registry.NamesPage{More: true}, nil
		}
		for _, name := range strings.Split(letters, "") {
			if page.More = len(page.Rows) == q.Limit; page.More {
				break
			}
			if name > q.After {
				page.Rows = append(page.Rows, registry.NameRow{Name: name})
			}
		}
		return page, nil
	}
}

func TestEachPageComesOnce(t *testing.T) {
	for _, row := range []struct {
		letters string
		limit   int
		want    string
	}{
		{"abcde", 2, "ab|cd|e|"}, {"abcd", 2, "ab|cd|"}, {"abcde", 0, "abcde|"}, {"", 2, "|"}, {"axz", 2, "ax|down"}, {"ayz", 2, "ay||"},
		{"abcdefgh", 1, "a|b|c|d|e|"}, // the caller has had enough
	} {
		got := ""
		for page, err := range paging.Names(registry.NamesQuery{Limit: row.limit}, list(row.letters)) {
			if err != nil {
				got += err.Error()
				continue
			}
			for _, r := range page.Rows {
				got += r.Name
			}
			if got += "|"; len(got) >= 10 {
				break
			}
		}
		if got != row.want {
			t.Errorf("%q in pages of %d: %q, want %q", row.letters, row.limit, got, row.want)
		}
	}
}
