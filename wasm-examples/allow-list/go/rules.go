package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// rules are the configuration.
type rules struct {
	lists
	Tokens   map[string]lists `json:"tokens"`   // instead of the lists for all, for clients with these tokens
	Status   []string         `json:"status"`   // of the latest version; the default is active
	Packages []string         `json:"packages"` // the types of packages that a server may have; nil: all
	Rewrite  []replacement    `json:"rewrite"`
}

// lists say which names a client sees. A list that is nil in Tokens is the one
// for all.
type lists struct {
	Servers *names `json:"servers"`
	Agents  *names `json:"agents"`
	Paths   *names `json:"paths"` // of mirrors; nil: all
}

// A replacement changes texts in documents that begin with From.
type replacement struct {
	From string `json:"from"`
	To   string `json:"to"`
}

func (r *rules) read(text string) error {
	*r = rules{Status: []string{"active"}}
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(r); err != nil {
		return errors.New("config: " + strings.TrimPrefix(err.Error(), "json: "))
	}
	for i, one := range r.Rewrite {
		if one.From == "" || strings.ContainsFunc(one.From+one.To, needsEscape) {
			return fmt.Errorf("rewrite[%d]: from %q, to %q: texts without quotation marks, backslashes and control characters expected, and a from that is not empty", i, one.From, one.To)
		}
	}
	for _, one := range r.Status {
		if !slices.Contains([]string{"active", "deprecated", "deleted"}, one) {
			return fmt.Errorf("status: %q: active, deprecated or deleted expected", one)
		}
	}
	return nil
}

func needsEscape(c rune) bool { return c < ' ' || c == '"' || c == '\\' }

// of returns the lists for the client with a token.
func (r *rules) of(token string) lists {
	names := r.lists
	own, ok := r.Tokens[token]
	if ok && own.Servers != nil {
		names.Servers = own.Servers
	}
	if ok && own.Agents != nil {
		names.Agents = own.Agents
	}
	if ok && own.Paths != nil {
		names.Paths = own.Paths
	}
	return names
}

// names has the names that are allowed, except for those that are denied.
type names struct{ allow, deny patterns }

// UnmarshalJSON reads {"allow": […], "deny": […]}, or only the first list.
func (n *names) UnmarshalJSON(text []byte) error {
	var both struct {
		Allow patterns `json:"allow"`
		Deny  patterns `json:"deny"`
	}
	if text[0] == '[' {
		return json.Unmarshal(text, &n.allow)
	}
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.DisallowUnknownFields()
	err := d.Decode(&both)
	n.allow, n.deny = both.Allow, both.Deny
	return err
}

func (n *names) has(name string) bool {
	return n != nil && n.allow.match(name) && !n.deny.match(name)
}

// patterns are names, in some of which a * stands for any characters.
type patterns struct {
	exact map[string]bool
	globs []string
}

func (p *patterns) UnmarshalJSON(text []byte) error {
	var list []string
	if err := json.Unmarshal(text, &list); err != nil {
		return err
	}
	p.exact = map[string]bool{}
	for _, one := range list {
		if strings.Contains(one, "*") {
			p.globs = append(p.globs, one)
		} else {
			p.exact[one] = true
		}
	}
	return nil
}

func (p *patterns) match(name string) bool {
	return p.exact[name] || slices.ContainsFunc(p.globs, func(glob string) bool { return match(glob, name) })
}

// match reports whether a pattern matches the whole name. Each part between two
// stars is found at the first place where it can be.
func match(glob, name string) bool {
	first, rest, _ := strings.Cut(glob, "*")
	name, ok := strings.CutPrefix(name, first)
	for ok {
		part, more, again := strings.Cut(rest, "*")
		if !again {
			return strings.HasSuffix(name, part)
		}
		_, name, ok = strings.Cut(name, part)
		rest = more
	}
	return false
}
