package loadcmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/load"
)

var errOtherMachine = errors.New("the load went to another machine")

// aim sets where the requests go. The node's token goes only with lookups of its
// names, since a URL may be anybody's, and a mirror may pass a header on.
func (f *loadFlags) aim(g *cli.Globals) error {
	o := &f.options
	if o.URL != "" && f.requests == "" && !strings.Contains(o.URL, load.Placeholder) {
		f.requests, f.from = f.from, "" // there is no place for a name, so the lines are requests
	}
	ofNode := o.URL == "" && f.requests == ""
	switch {
	case o.URL != "" && len(f.data) > 0:
		return errors.New("--data names nodes, and goes with no --url or URL; -d is the body")
	case o.URL != "" && !o.OnlyLookups():
		return errors.New("--url is for lookups of any server, and goes with none of --invalidate, --probes, and batches and watches in --mix")
	case f.requests != "" && f.from != "":
		return errors.New("either --from or --requests expected")
	case ofNode && o.Method != "":
		return errors.New("a method or a body needs a URL, or --requests")
	}
	for _, node := range f.data {
		if node = strings.TrimRight(strings.TrimSpace(node), "/"); node == "" {
			return errors.New("--data has an empty address; host:port or a URL expected")
		}
		if strings.ContainsAny(node, `{"=&`) {
			return errors.New("--data names nodes by host:port or a URL; -d is the body")
		}
		if !strings.Contains(node, "://") {
			node = g.Scheme(node) + "://" + node
		}
		if ofNode {
			g.WarnOfToken(node, "http.tls")
		}
		o.Nodes = append(o.Nodes, node)
	}
	if ofNode {
		o.Admin, o.Token = g.Address, g.Token
		if len(o.Nodes) == 0 {
			o.Nodes = []string{g.Address}
		}
	}
	return nil
}

// loaded returns the URLs of the ports that get the load.
func (f *loadFlags) loaded() []string {
	o := &f.options
	urls := append([]string{o.URL}, o.Nodes...)
	if o.Invalidations > 0 || o.Probes > 0 {
		urls = append(urls, o.Admin)
	}
	return urls
}

// mayLoad returns an error if a load test of these URLs would load other
// machines and the user does not want that. ask is nil if nobody can be asked.
func mayLoad(urls []string, yes bool, ask func(question string) bool) error {
	i := slices.IndexFunc(urls, func(u string) bool { return !cli.IsThisMachine(u) })
	if i < 0 || yes {
		return nil
	}
	why := fmt.Sprintf("%s is another machine, and a load test may take it down", term.Clean(cmp.Or(load.ShownURL(urls[i]), "this")))
	if ask == nil {
		return fmt.Errorf("%s: --yes says that you want that", why)
	}
	if !ask(why + ". Go on? [y/N] ") {
		return errors.New("nothing was sent")
	}
	return nil
}

// asker returns a function that asks the user a question, or nil if there is no
// terminal.
func asker(cmd *cobra.Command, out io.Writer) func(string) bool {
	in, ok := cmd.InOrStdin().(*os.File)
	if !ok || !term.IsTerminal(in) {
		return nil
	}
	return func(question string) bool {
		fmt.Fprint(out, question)
		answered := make(chan string, 1)
		go func() {
			line, _ := bufio.NewReader(in).ReadString('\n') // without an answer it is no
			answered <- line
		}()
		select {
		case line := <-answered:
			return strings.EqualFold(strings.TrimSpace(line), "y") || strings.EqualFold(strings.TrimSpace(line), "yes")
		case <-cmd.Context().Done():
			return false
		}
	}
}
