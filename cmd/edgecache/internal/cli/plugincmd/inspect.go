package plugincmd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/builtin"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

func pluginInspectCommand(std streams) *cobra.Command {
	var files pluginFiles
	readme := false
	c := &cobra.Command{
		Use:   "inspect [MODULE.wasm]",
		Short: "Tell what a plugin is: its hash, imports, exports, manifest and limits",
		Long:  "Tell what a plugin is: its hash, imports, exports, manifest and limits. " + defaultModule + orBuiltin,
		Example: "  edgecache plugin inspect mine/mine.wasm\n" +
			"  edgecache plugin inspect --readme builtin:eureka",
		Args: term.Args(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if readme {
				if !builtin.Is(hereOr(args)) {
					return term.Usage(cmd, errors.New("--readme: builtin:NAME expected; see plugin list --builtin"))
				}
				return printREADME(std.out, hereOr(args))
			}
			t, err := targetAt(hereOr(args))
			if err != nil {
				return err
			}
			if t.stale != "" {
				t.warn(std.err)
			}
			m, err := files.load(t.module)
			if err != nil {
				return err
			}
			inspectPlugin(std.out, m)
			return nil
		},
	}
	files.flags(c, false)
	files.remoteFlags(c)
	c.Flags().BoolVar(&readme, "readme", false, "print the README of a built-in plugin, which explains its settings")
	return c
}

// printREADME prints what a built-in plugin's README tells those who run it.
func printREADME(w io.Writer, name string) error {
	p, err := builtin.Find(name, "")
	if err != nil {
		return err
	}
	files, err := p.Files()
	if err != nil {
		return err
	}
	readme, err := fs.ReadFile(files, p.Languages[0]+"/README.md")
	if err != nil {
		return err
	}
	text, _, _ := strings.Cut(string(readme), buildSection)
	_, err = fmt.Fprintln(w, strings.TrimSpace(withoutLinks(text)))
	return err
}

func inspectPlugin(w io.Writer, m *guest.Module) {
	n := &m.Manifest.Needs
	may := make([]string, len(m.Manifest.May))
	for i, what := range m.Manifest.May {
		may[i] = string(what)
	}
	if m.Manifest.KV {
		may = append(may, "keep values on the node's disk")
	}
	if m.Manifest.Kind == guest.KindHandler {
		may = append(may, "answer the requests of its mirrors", "fetch from them and those in allow")
	}
	further := prefixed("socket ", m.Manifest.Sockets)
	if m.Manifest.Kind == guest.KindHandler && n.Headers == nil {
		further = append(further, "any header")
	}
	if m.Manifest.DNS {
		further = append(further, "DNS")
	}
	type line struct {
		key    string
		values []string
	}
	form, more := "JavaScript", []line(nil)
	if !m.IsScript() {
		form, more = "ABI "+m.Manifest.ABI, []line{{"imports", m.Imports}, {"exports", m.Exports}}
	}
	for _, line := range append([]line{
		{"plugin", []string{strings.TrimSpace(m.Manifest.Name + " " + m.Manifest.Version)}},
		{"kind", []string{m.Manifest.Kind + ", " + form}},
		{"file", []string{fmt.Sprintf("%s, %d bytes", m.Path, m.Size)}},
		{"sha256", []string{m.SHA256}},
		{"may", may},
		{"needs", slices.Concat(prefixed("header ", n.Headers), prefixed("parameter ", n.Query), n.Attrs, prefixed("metadata ", n.Meta), prefixed("instance ", n.Instance), prefixed("HTTP ", m.Manifest.HTTP), further)},
		{"limits", []string{term.Bytes(uint64(m.Manifest.Limits.MemoryPages)<<16) + " of memory", m.CallLimit()}},
	}, more...) {
		text := strings.Join(line.values, ", ")
		if text == "" {
			text = "nothing"
		}
		fmt.Fprintf(w, "%-8s %s\n", line.key, term.Clean(text))
	}
	fmt.Fprintf(w, "next, in the configuration of a node:\n%s", configurationOf(m))
	if builtin.Is(m.Path) {
		fmt.Fprintf(w, "to read about its settings: edgecache plugin inspect --readme %s\n", m.Path)
	}
}

// configurationOf returns the lines with which a node's configuration names the
// plugin.
func configurationOf(m *guest.Module) string {
	path, err := filepath.Abs(m.Path)
	switch {
	case artifact.IsOCI(m.Path):
		path = fmt.Sprintf("%q", m.Path)
	case artifact.IsRemote(m.Path):
		path = fmt.Sprintf("%q, sha256: %q", m.Path, m.SHA256)
	case err != nil || builtin.Is(m.Path):
		path = m.Path
	}
	if m.Manifest.Kind == guest.KindFilter {
		return fmt.Sprintf("filters:\n  - {name: %s, plugin: %s%s}\n", m.Manifest.Name, path, grantsOf(m.Manifest.May))
	}
	if m.Manifest.Kind == guest.KindHandler {
		return fmt.Sprintf("filters:\n  - {name: %s, plugin: %s, registries: [MIRROR]}\n", m.Manifest.Name, path)
	}
	allow := ""
	if list := allowOf(&m.Manifest); len(list) > 0 {
		allow = `, allow: ["` + strings.Join(list, `", "`) + `"]`
		allow = strings.ReplaceAll(allow, `"*"`, `"http://…"`)
	}
	return fmt.Sprintf("registries:\n  - {name: %s, type: wasm, plugin: %s, config: {…}%s}\n", m.Manifest.Name, path, allow)
}

// allowOf returns the entries of allow that an adapter needs, with blanks where only the
// operator knows. One kind of socket is enough, so it takes the first.
func allowOf(m *guest.Manifest) []string {
	list := slices.Clone(m.HTTP)
	if len(m.Sockets) > 0 {
		list = append(list, map[string]string{"tcp": "tcp://HOST:PORT", "tls": "tls://HOST:PORT", "unix": "unix:///PATH"}[m.Sockets[0]])
	}
	if m.DNS {
		list = append(list, "dns:*.DOMAIN")
	}
	return list
}

// grantsOf returns the keys that a filter's configuration needs beyond their defaults.
func grantsOf(asked []guest.May) string {
	usual := filter.Defaults().May
	if !slices.ContainsFunc(asked, func(may guest.May) bool { return !slices.Contains(usual, may) }) {
		return ""
	}
	return ", may: [" + guest.Joined(asked) + "]"
}

func prefixed(prefix string, list []string) []string {
	out := make([]string, len(list))
	for i, s := range list {
		out[i] = prefix + s
	}
	return out
}
