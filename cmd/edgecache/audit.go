package main

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node/config"
)

// An auditReader reads the files of an audit log, and keeps the lines that the
// user wants.
type auditReader struct {
	verify    bool
	since     time.Duration
	who, what string

	chain  audit.Checker
	first  uint64 // the number of the first line
	lines  int
	broken []error
	keep   func(line []byte, e *audit.Entry)
	note   func(text string)
}

func auditCommand(g *cli.Globals) *cobra.Command {
	r := &auditReader{}
	c := &cobra.Command{
		Use:   "audit FILE…",
		Short: "Show who changed what, from the files of a node's audit log",
		Long: "Show who changed what, from the files of a node's audit log, in any order.\n" +
			"Exit code 1 says that a line was changed, or that lines are missing.",
		Example: "  edgecache audit audit.jsonl --since 1h --what invalidate\n" +
			"  edgecache audit audit.jsonl* --verify",
		Args: term.Args(func(_ *cobra.Command, args []string) error {
			if len(args) == 0 && g.Config == "" {
				return errors.New("a FILE expected, the audit.path of a node, or --config")
			}
			return nil
		}),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(cli.Outputs, g.Output) {
				return term.Usage(cmd, fmt.Errorf("--output %s: table or json expected", g.Output))
			}
			if len(args) > 0 {
				return printAudit(g, r, args)
			}
			files, err := auditLogOf(g.Config)
			if err != nil {
				return err
			}
			return printAudit(g, r, files)
		},
	}
	c.Flags().StringVar(&g.Config, "config", "", "the node's configuration file, instead of FILE")
	c.Flags().BoolVar(&r.verify, "verify", false, "only check the chain of lines")
	c.Flags().DurationVar(&r.since, "since", 0, "lines of the last 1h, for example")
	c.Flags().StringVar(&r.who, "who", "", "lines of the token with that name")
	c.Flags().StringVar(&r.what, "what", "", "lines about that, such as invalidate or keyring")
	c.PersistentFlags().StringVarP(&g.Output, "output", "o", "table", "table or json")
	return c
}

// auditLogOf returns the files of the audit log that a configuration names.
func auditLogOf(file string) ([]string, error) {
	cfg, err := config.Source{File: file, Environ: os.Environ()}.Peek()
	if err != nil {
		return nil, err
	}
	if cfg.Audit.Path == "" {
		return nil, fmt.Errorf("%s has no audit.path, so the node writes no audit log", file)
	}
	full, _ := filepath.Glob(cfg.Audit.Path + ".2*") // a full file has the time behind the name; a path that is no pattern finds none
	return append(full, cfg.Audit.Path), nil
}

func printAudit(g *cli.Globals, r *auditReader, paths []string) error {
	t := term.NewTable("TIME", "WHO", "WHAT", "STATUS", "FROM", "VIA", "ABOUT")
	r.note = func(text string) { fmt.Fprintln(g.Stderr, term.Clean(text)) }
	r.keep = func(line []byte, e *audit.Entry) {
		if g.Output == "json" {
			fmt.Fprintf(g.Stdout, "%s\n", line)
			return
		}
		status := ""
		if e.Status > 0 {
			status = strconv.Itoa(e.Status)
		}
		t.Row(e.Time, e.Who, e.What, strings.TrimSpace(status+" "+e.Problem), e.From, e.Via, about(e))
	}
	if err := r.read(paths); err != nil {
		return err
	}
	if err := t.Print(g.Stdout); err != nil {
		return err
	}
	if len(r.broken) > 0 {
		return fmt.Errorf("the chain of lines is broken:\n%w", errors.Join(r.broken...))
	}
	if r.verify {
		return r.verdict(g.Stdout)
	}
	return nil
}

// verdict says how far an unbroken chain reaches. A missing beginning is no error,
// because the node deletes its oldest files.
func (r *auditReader) verdict(to io.Writer) error {
	if r.lines == 0 {
		return errors.New("there is no line to verify; a node writes one when it starts, so all lines are missing")
	}
	found := "none changed or missing"
	if r.first == 2 {
		found = "none changed, but line 1 is not in these files"
	} else if r.first > 2 {
		found = fmt.Sprintf("none changed, but lines 1 to %d are not in these files", r.first-1)
	}
	last, hash := r.chain.Last()
	fmt.Fprintf(to, "%s, numbers %d to %d, %s; the last has the hash %s\n", term.Plural(r.lines, "line"), r.first, last, found, hash)
	return nil
}

// read reads the files in the order of their lines.
func (r *auditReader) read(paths []string) error {
	type file struct {
		path  string
		first uint64
	}
	files := make([]file, len(paths))
	for i, path := range paths {
		files[i].path = path
		lines := 0
		err := eachLine(path, func(_ int, line []byte) bool {
			lines++
			e, _ := (&audit.Checker{}).Next(line)
			if e != nil {
				files[i].first = e.Number
			}
			return e == nil
		})
		if err != nil {
			return err
		}
		if lines > 0 && files[i].first == 0 {
			return fmt.Errorf("%s is no audit log; a FILE expected, the audit.path of a node", path)
		}
	}
	slices.SortStableFunc(files, func(a, b file) int { return cmp.Compare(a.first, b.first) })
	for _, f := range files {
		if err := eachLine(f.path, func(at int, line []byte) bool { r.next(f.path, at, line); return true }); err != nil {
			return err
		}
	}
	return nil
}

// maxBroken is how many faults are told.
const maxBroken = 10

func (r *auditReader) next(path string, at int, line []byte) {
	e, err := r.chain.Next(line)
	if err != nil && len(r.broken) < maxBroken {
		r.broken = append(r.broken, fmt.Errorf("%s:%d: %w", path, at, err))
	}
	if e == nil {
		r.note(fmt.Sprintf("%s:%d: this line was cut off: the node or its machine ended while it was written", path, at))
		return
	}
	r.lines++
	r.first = cmp.Or(r.first, e.Number)
	began, err := time.Parse(time.RFC3339, e.Time)
	if r.verify || r.who != "" && e.Who != r.who || r.what != "" && e.What != r.what && !strings.HasPrefix(e.What, r.what+"-") ||
		r.since > 0 && err == nil && time.Since(began) > r.since {
		return
	}
	r.keep(line, e)
}

// eachLine calls f with each line of a file and its number, until f returns false.
func eachLine(path string, f func(at int, line []byte) bool) error {
	in, err := os.Open(path)
	if err != nil {
		return err
	}
	defer in.Close()
	lines := bufio.NewReaderSize(in, 64<<10)
	for at := 1; ; at++ {
		line, err := lines.ReadBytes('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if len(line) == 0 || !f(at, bytes.TrimSuffix(line, []byte("\n"))) {
			return nil
		}
	}
}

// about returns the rest of an entry as text.
func about(e *audit.Entry) string {
	var parts []string
	add := func(format string, value any, there bool) {
		if there {
			parts = append(parts, fmt.Sprintf(format, value))
		}
	}
	const most = 5
	for _, s := range e.Selectors[:min(most, len(e.Selectors))] {
		parts = append(parts, selected(s))
	}
	add("%d more", len(e.Selectors)-most, len(e.Selectors) > most)
	add("%s", e.Name, e.Name != "")
	add("%d names", e.Names, e.Names > 0)
	add("%s", e.Request, e.What == "write")
	add("key %s", e.Key, e.Key != "")
	add("%s", e.Mode, e.Mode != "")
	add("wait %s", e.Wait, e.Wait != "")
	add("id %s", e.ID, e.ID != "")
	add("%d lines lost", e.Lost, e.Lost > 0)
	add("%s", e.Detail, e.Detail != "")
	add("by %s", e.Agent, e.Agent != "")
	return strings.Join(parts, ", ")
}

func selected(s audit.Selector) string {
	text := "all"
	switch {
	case s.Service != "":
		text = s.Service
	case s.Tag != "":
		text = "tag " + s.Tag
	case s.Prefix != "":
		text = "prefix " + s.Prefix
	}
	if s.Host != "" {
		text += " of " + s.Host
	}
	if s.Registry != "" {
		text += " in " + s.Registry
	}
	return text
}
