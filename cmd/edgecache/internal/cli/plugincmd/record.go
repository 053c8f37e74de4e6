package plugincmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// A recorder has the flags of `plugin record`.
type recorder struct {
	files     pluginFiles
	config    string
	allow     []string
	secrets   map[string]string
	reveal    map[string]string
	auth      string
	lookups   []string
	list      bool
	poll      bool
	watch     time.Duration
	resolvers []string
	via       map[string]string
	ca        string
	output    string
}

func pluginRecordCommand(std streams) *cobra.Command {
	r := recorder{files: pluginFiles{compiled: userCode(std)}}
	c := &cobra.Command{
		Use:     "record [MODULE.wasm] --allow ORIGIN --lookup NAME",
		Short:   "Have an adapter ask its real registry, and write a fixture of it",
		Example: "  edgecache plugin record shop --settings '{\"url\": \"http://127.0.0.1:8080\"}' --allow http://127.0.0.1:8080 --lookup web",
		Args:    term.Args(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			cases := r.cases()
			if len(cases) == 0 {
				return term.Usage(cmd, errors.New("what to record? --lookup NAME, --list, --poll or --watch DURATION expected"))
			}
			return r.record(cmd, std, hereOr(args), cases)
		},
	}
	r.files.flags(c, false)
	r.files.remoteFlags(c)
	c.Flags().StringVar(&r.config, "settings", "{}", "the plugin's settings, as `JSON`")
	c.Flags().StringArrayVar(&r.allow, "allow", nil, "an origin, a socket or names in the DNS that it may reach; repeatable")
	c.Flags().StringArrayVar(&r.resolvers, "resolver", nil, "a DNS server for its queries; repeatable (default: the system's)")
	c.Flags().StringToStringVar(&r.via, "via", nil, "ORIGIN=PATH, for HTTP over a Unix socket; repeatable")
	c.Flags().StringToStringVar(&r.secrets, "secret", nil, "NAME=FILE, for ${secret.NAME}; repeatable")
	c.Flags().StringToStringVar(&r.reveal, "reveal", nil, "NAME=FILE, for a secret that the module may read; repeatable")
	c.Flags().StringVar(&r.auth, "auth", "{}", "how to log in: the registry's section auth, as YAML or JSON")
	c.Flags().StringVar(&r.ca, "ca", "", "PEM file of the authorities of its certificate (default: the system's)")
	c.Flags().StringSliceVar(&r.lookups, "lookup", nil, "names to look up")
	c.Flags().BoolVar(&r.list, "list", false, "list all names")
	c.Flags().BoolVar(&r.poll, "poll", false, "poll once, from the beginning")
	c.Flags().DurationVar(&r.watch, "watch", 0, "run its watch for this time")
	c.Flags().StringVarP(&r.output, "output", "o", "recorded.yaml", "the fixture")
	return c
}

func (r *recorder) cases() []adapter.Case {
	var list []adapter.Case
	for _, name := range r.lookups {
		list = append(list, adapter.Case{Name: "lookup " + name, Lookup: name})
	}
	if r.list {
		list = append(list, adapter.Case{Name: "list", List: &[]string{}})
	}
	if r.poll {
		list = append(list, adapter.Case{Name: "poll", Poll: new(string)})
	}
	if r.watch > 0 {
		list = append(list, adapter.Case{Name: "watch", Watch: r.watch})
	}
	return list
}

// httpEntry matches an entry of allow that is for HTTP, and finds its origin.
var httpEntry = regexp.MustCompile(`(?i)^\s*(?:[a-z]+\s+)?(https?://[^/\s]+)`)

// origins returns the origins that may see a secret.
func (r *recorder) origins() (list []string) {
	for _, entry := range r.allow {
		if found := httpEntry.FindStringSubmatch(entry); found != nil {
			list = append(list, found[1])
		}
	}
	return list
}

func (r *recorder) record(cmd *cobra.Command, std streams, path string, cases []adapter.Case) error {
	path, err := moduleToRun(cmd.Context(), std.err, path)
	if err != nil {
		return err
	}
	defer r.files.compiled.close()
	m, err := r.files.load(path)
	if err != nil {
		return err
	}
	defer m.Keep()()
	o := adapter.Defaults()
	o.Resolvers, o.Via = r.resolvers, r.via
	o.TLS.CA, o.SHA256 = r.ca, m.SHA256
	o.Plugin, o.Allow, o.Secrets = m.Path, r.allow, map[string]adapter.Secret{}
	if err := json.NewDecoder(strings.NewReader(r.config)).Decode(&o.Config); err != nil {
		return fmt.Errorf("--settings: %w", err)
	}
	if err := strictyaml.Unmarshal([]byte(r.auth), &o.Auth); err != nil {
		return fmt.Errorf("--auth: %w", err)
	}
	for name, file := range r.secrets {
		o.Secrets[name] = adapter.Secret{File: file, To: r.origins()}
	}
	for name, file := range r.reveal {
		o.Secrets[name] = adapter.Secret{File: file, Reveal: true}
	}
	f, err := adapter.Record(cmd.Context(), m, o, cases, pluginLogger(std, true))
	if err != nil {
		return err
	}
	return r.save(std, m, f)
}

// save writes a recording, and says what the author must know of it.
func (r *recorder) save(std streams, m *guest.Module, f *adapter.Fixture) error {
	if err := f.Write(r.output); err != nil {
		return err
	}
	for i := range f.Cases {
		if failed := f.Cases[i].Error; failed != "" {
			if cause := f.Cases[i].Cause(); cause != "" {
				failed += " (" + cause + ")"
			}
			fmt.Fprintf(std.err, "%s failed, and the fixture expects that: %s\n", f.Cases[i].Name, term.Clean(failed))
		}
	}
	if len(f.Sockets) > 0 || r.watch > 0 {
		written, err := adapter.ReadFixture(r.output)
		if err != nil {
			return err
		}
		if errs := written.Run(m, slog.New(slog.DiscardHandler)); len(errs) > 0 {
			first, _, _ := strings.Cut(errs[0].Error(), "\n") // the rest follows from it
			fmt.Fprintf(std.err, "the fixture needs editing, as it does if requests depend on the time or a secret: %s\n", term.Clean(first))
		}
	}
	parts := []string{term.Plural(len(f.Exchanges), "exchange")}
	if len(f.Sockets) > 0 {
		parts = append(parts, term.Plural(len(f.Sockets), "socket"))
	}
	if len(f.DNS) > 0 {
		parts = append(parts, term.Plural(len(f.DNS), "DNS answer"))
	}
	fmt.Fprintf(std.out, "%s: %s, %s; next: edgecache plugin test %s\n", r.output, strings.Join(parts, ", "), term.Plural(len(f.Cases), "case"), m.Path)
	return nil
}
