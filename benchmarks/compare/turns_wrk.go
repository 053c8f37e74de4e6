package main

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

//go:embed turns_wrk.lua
var wrkScript string

// A wrkLoad describes the requests of wrk in a contest.
type wrkLoad struct {
	url         string
	header      string                   // one in each line
	connections int                      // 0: the usual number
	names       func(round int) []int    // for the verb in path; nil: all requests go to url
	tokens      func(round int) []string // bearer tokens of equal length; nil: requests have none
	once        bool                     // no token may be sent twice
	path        string
	paths       []string // of equal length, in place of path and names
	requests    []string // whole ones of equal length, in place of all that
	long        int      // the size of answers that outlast a turn, whose parts count; 0: whole answers count
}

// entrant returns a server with this load.
func (w wrkLoad) entrant(b *bench, name string, server *process) *entrant {
	return &entrant{name: name, server: server, load: func(round int) (generator, error) { return w.generator(b, round) }}
}

// ofNode returns a node with this load.
func (w wrkLoad) ofNode(b *bench, name string, n *node) *entrant {
	e := w.entrant(b, name, n.process)
	e.node = n
	return e
}

func (w wrkLoad) generator(b *bench, round int) (generator, error) {
	script, err := b.write("turns.lua", wrkScript)
	if err != nil {
		return generator{}, err
	}
	args := []string{"-t", "1", "-c", strconv.Itoa(cmp.Or(w.connections, connections)), "-d", "1h", "--timeout", "30s", "-s", script}
	for line := range strings.Lines(w.header) {
		args = append(args, "-H", strings.TrimSpace(line))
	}
	var values []byte
	var width int
	answers := w.answers
	switch {
	case w.requests != nil:
		values, width = []byte(strings.Join(w.requests, "")), len(w.requests[0])
	case w.paths != nil:
		values, width, w.path = []byte(strings.Join(w.paths, "")), len(w.paths[0]), nameVerb
	case w.names != nil:
		for _, n := range w.names(round) {
			values = fmt.Appendf(values, nameVerb, n)
		}
		width = len(fmt.Sprintf(nameVerb, 0))
	case w.tokens != nil:
		tokens := w.tokens(round)
		values, width = []byte(strings.Join(tokens, "")), len(tokens[0])
		args = append(args, "-H", "Authorization: Bearer {}")
		if w.once {
			answers = func(output string) (float64, error) { return w.answersOnce(output, len(tokens)) }
		}
	}
	args = append(args, w.url)
	if width > 0 {
		file, err := b.writeShared("values", string(values))
		if err != nil {
			return generator{}, err
		}
		args = append(args, file, strconv.Itoa(width), strings.Replace(w.path, nameVerb, "{}", 1))
	}
	return generator{"wrk", "wrk", args, answers}, nil
}

// nameVerb stands for the number of a name in a path.
const nameVerb = "%07d"

// answersOnce fails if there are more answers than tokens.
func (w wrkLoad) answersOnce(output string, tokens int) (float64, error) {
	answers, err := w.answers(output)
	if err == nil && answers > float64(tokens) {
		err = fmt.Errorf("%.0f answers for %d tokens, so some came twice; raise mostChecks", answers, tokens)
	}
	return answers, err
}

// answers reads what the script prints.
func (w wrkLoad) answers(output string) (float64, error) {
	var answers, bytes, failed float64
	_, counts, _ := strings.Cut(output, "\ncounted ")
	if _, err := fmt.Sscan(counts, &answers, &bytes, &failed); err != nil {
		return 0, errors.New("no counts")
	}
	if failed > 0 {
		return 0, fmt.Errorf("%.0f requests failed", failed)
	}
	if w.long > 0 {
		return bytes / float64(w.long), nil
	}
	return answers, nil
}
