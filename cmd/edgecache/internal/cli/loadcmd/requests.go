package loadcmd

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/load"
)

// requestFlags say what a load test sends. They have the names and letters of curl
// and of oha.
type requestFlags struct {
	headers, body               []string
	bodyFile, contentType, user string
}

// loadAliases are what curl, oha and vegeta call flags of `load`.
var loadAliases = map[string]string{
	"duration": "for", "targets": "requests", "data-binary": "body", "data-ascii": "body",
}

func (r *requestFlags) add(flags *pflag.FlagSet, o *load.Options) {
	flags.StringArrayVarP(&r.headers, "header", "H", nil, "a header like 'Name: value', or @FILE with one a line; repeatable")
	flags.StringVarP(&o.Method, "method", "m", "", "the method (default GET, or POST with a body)")
	flags.StringVarP(&o.Method, "request", "X", "", "the same as --method")
	flags.StringArrayVarP(&r.body, "body", "d", nil, "the body, or @FILE; repeatable, and joined with & as in curl")
	flags.StringVarP(&r.bodyFile, "body-file", "D", "", "file with the body")
	flags.StringVarP(&r.contentType, "content-type", "T", "", "the header Content-Type (default with a body: that of a form)")
	flags.StringVarP(&r.user, "user", "u", "", "user:password for Basic authentication")
	flags.StringVarP(&r.user, "basic-auth", "a", "", "the same as --user")
	flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(cmp.Or(loadAliases[name], name))
	})
}

// apply sets the method, the header and the body.
func (r *requestFlags) apply(o *load.Options) (err error) {
	o.Header, o.Method = http.Header{}, strings.ToUpper(o.Method)
	if err := errors.Join(r.readHeaders(o.Header), r.readBody(o)); err != nil {
		return err
	}
	if r.user != "" {
		if !strings.Contains(r.user, ":") {
			return errors.New("--user: user:password expected")
		}
		o.Header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(r.user)))
	}
	if r.contentType != "" {
		o.Header.Set("Content-Type", r.contentType)
	}
	if o.Body != nil {
		o.Method = cmp.Or(o.Method, "POST")
		if o.Header["Content-Type"] == nil {
			o.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		}
	}
	return nil
}

func (r *requestFlags) readHeaders(h http.Header) error {
	for i, value := range r.headers {
		path, inFile := strings.CutPrefix(value, "@")
		if !inFile {
			if _, err := load.AddHeader(h, value); err != nil {
				return fmt.Errorf("--header number %d: %w", i+1, err)
			}
			continue
		}
		text, err := textfile.ReadSecretText(path)
		if err != nil {
			return fmt.Errorf("--header: %w", err)
		}
		lines := textfile.Lines(textfile.LineFeeds(text))
		if len(lines) == 0 {
			return fmt.Errorf("--header: %s is empty", path)
		}
		for _, line := range lines {
			if strings.HasPrefix(line.Text, "#") {
				continue
			}
			if _, err := load.AddHeader(h, line.Text); err != nil {
				return fmt.Errorf("--header %s: line %d: %w", path, line.Number, err)
			}
		}
	}
	return nil
}

func (r *requestFlags) readBody(o *load.Options) (err error) {
	given := r.body
	if r.bodyFile != "" {
		if cmp.Or(given...) != "" {
			return errors.New("either --body or --body-file expected")
		}
		given = []string{"@" + r.bodyFile}
	}
	for _, text := range given {
		if d, err := time.ParseDuration(text); err == nil && d > 0 { // a user of wrk must not send writes by mistake
			return fmt.Errorf("-d is the body, as in curl; did you mean --for %s?", text)
		}
		part := []byte(text)
		if path, inFile := strings.CutPrefix(text, "@"); inFile {
			if part, err = load.ReadBody(path); err != nil {
				return fmt.Errorf("--body: %w", err)
			}
		}
		if len(o.Body) > 0 {
			o.Body = append(append(o.Body, '&'), part...)
		} else if text != "" {
			o.Body = part
		}
	}
	return nil
}

func (f *loadFlags) requestsPath() string {
	if f.requests == "-" {
		return "/dev/stdin"
	}
	return f.requests
}

// openList reads the file of requests, if there is one, and says what it leaves out.
func (f *loadFlags) openList(ctx context.Context, g *cli.Globals) (err error) {
	if f.requests == "" {
		return nil
	}
	if f.options.List, err = load.OpenList(ctx, f.requestsPath(), f.list); err != nil {
		return fmt.Errorf("--requests: %w", err)
	}
	for _, note := range f.options.List.LeftOut() {
		fmt.Fprintln(g.Stderr, note)
	}
	return nil
}

// namesIn returns the names in a file, which has one in each line.
func namesIn(path string) (names []string, err error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	for line := range textfile.EachLine(textfile.LineFeeds(text)) {
		if len(names) == mostNames {
			return nil, fmt.Errorf("%s: line %d: more than %d names; keep the most wanted ones", path, line.Number, mostNames)
		}
		names = append(names, line.Text)
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%s: no names; one in each line expected", path)
	}
	return names, nil
}

// readNames gets the names from the file, or else from the node.
func (f *loadFlags) readNames(ctx context.Context, g *cli.Globals) error {
	o := &f.options
	if f.from == "" && !o.NeedsNames() {
		return nil
	}
	if f.from != "" {
		var err error
		if o.Names, err = namesIn(f.from); err != nil {
			return fmt.Errorf("--from: %w", err)
		}
		if first := o.Names[0]; first[0] == '/' || strings.Contains(first, "://") {
			fmt.Fprintln(g.Stderr, "warning: each line of --from is sent as one name; --requests takes paths and URLs")
		}
		return nil
	}
	// The ports that get the load have the list too, and no admin port may be within reach.
	var first error
	for _, address := range slices.Compact(append(slices.Clone(o.Nodes), g.Address)) {
		node := *g
		node.Address = address
		err := f.listNames(ctx, &node)
		if err == nil {
			return nil
		}
		first = cmp.Or(first, err)
	}
	return first
}

func (f *loadFlags) listNames(ctx context.Context, g *cli.Globals) error {
	o := &f.options
	o.Names = nil
	err := g.Ask(func(c *client.Client) error {
		for row, err := range c.List(ctx, client.ListQuery{Limit: min(f.names, 1000)}) {
			if err != nil {
				return err
			}
			if n := len(o.Names); n > 0 && o.Names[n-1] == row.Name { // several registries have it
				continue
			}
			if o.Names = append(o.Names, row.Name); len(o.Names) == f.names {
				break
			}
		}
		return nil
	})
	if err == nil && len(o.Names) == 0 {
		err = fmt.Errorf("%s lists no names; --from names a file with some, and a mirror takes a URL or --requests", g.Address)
	}
	return err
}
