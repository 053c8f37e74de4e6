package initcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/builtin"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/project"
	"github.com/edgecache/edgecache/registry"
)

// parentFilters are the filters of the nodes above new leaves. A leaf refuses names while it lacks one that may hide them.
type parentFilters struct {
	file     string        // the configuration that has them
	names    []string      // none: it has no filter
	sections yaml.MapSlice // filters, and plugins if it has that
}

// filtersAbove returns the filters of the first configuration that has some: that of --like, of a
// parent whose folder init has written, or of the first members.
func (f *initFlags) filtersAbove() (parentFilters, error) {
	files := append(f.plan.ParentConfigs(f.dir), filepath.Join(f.dir, setup.OperatorFolder, setup.SharedFolder, setup.ConfigFile))
	if f.like != "" {
		files = []string{f.like}
	}
	for _, file := range files {
		above, err := readFilters(file)
		if len(above.names) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
			return above, err
		}
	}
	return parentFilters{}, nil
}

func readFilters(file string) (parentFilters, error) {
	above := parentFilters{file: file}
	text, err := textfile.Read(file)
	if err != nil {
		return above, err
	}
	cfg, err := config.Decode(file, text)
	if err != nil {
		return above, err
	}
	var written struct {
		Filters []yaml.MapSlice `yaml:"filters"`
		Plugins yaml.MapSlice   `yaml:"plugins"`
	}
	if err := yaml.UnmarshalWithOptions(text, &written, yaml.UseOrderedMap()); err != nil {
		return above, fmt.Errorf("%s: %w", file, err)
	}
	var entries []yaml.MapSlice
	downloads := false
	for i, entry := range written.Filters {
		if o := &cfg.Filters[i]; !isHandler(o, cfg, filepath.Dir(file)) {
			entries = append(entries, entry)
			above.names = append(above.names, o.Name)
			downloads = downloads || artifact.IsRemote(o.Plugin)
		}
	}
	above.sections = yaml.MapSlice{{Key: "filters", Value: entries}}
	// The settings of downloads may have a login, which leaves get only if they need it.
	plugins := slices.DeleteFunc(written.Plugins, func(item yaml.MapItem) bool { return item.Key == "download" && !downloads })
	if len(plugins) > 0 {
		above.sections = append(above.sections, yaml.MapItem{Key: "plugins", Value: plugins})
	}
	return above, nil
}

// isHandler reports whether an entry of `filters` is a handler, with which a leaf without its mirror could not start.
// Only the manifest knows. If this machine lacks that, an entry that covers nothing but mirrors counts as one.
func isHandler(o *filter.Options, cfg *config.Config, dir string) bool {
	from := func(path string) string {
		if path == "" || builtin.Is(path) || filepath.IsAbs(path) {
			return path
		}
		return filepath.Join(dir, path)
	}
	module := from(o.Plugin)
	if project.Is(module) {
		if p, err := project.Read(module, ""); err == nil {
			module = p.Entry
		}
	}
	if kind, err := guest.KindOf(module, from(o.Manifest)); err == nil {
		return kind == guest.KindHandler
	}
	coversRecords := slices.ContainsFunc(cfg.Registries, func(r config.Registry) bool { return r.Mirror() == nil && registry.MatchAny(o.Registries, r.Name) })
	return len(cfg.Registries) > 0 && !coversRecords || len(o.Allow) > 0 || len(o.Bindings) > 0
}

// addTo adds the filters and their files to what new leaves share, unless that has the section `filters`.
// It returns a line for the operator.
func (p parentFilters) addTo(shared setup.Files, role setup.Role) (note string, err error) {
	var has map[string]any
	if err := yaml.Unmarshal(shared[setup.ConfigFile], &has); err != nil {
		return "", err
	}
	if _, chosen := has["filters"]; chosen {
		return p.noteLacked(shared[setup.ConfigFile])
	}
	sections := slices.DeleteFunc(p.sections, func(item yaml.MapItem) bool { return has[fmt.Sprint(item.Key)] != nil })
	text, err := yaml.MarshalWithOptions(sections, yaml.IndentSequence(true))
	if err != nil {
		return "", err
	}
	files, err := sharedOf(p.file, text, role)
	if err != nil {
		return "", fmt.Errorf("%w; leaves need the filters of their parent, so give them `filters` in a file for --shared", err)
	}
	for name, content := range files {
		if own, taken := shared[name]; taken && name != setup.ConfigFile && !slices.Equal(own, content) {
			return "", fmt.Errorf("the filters in %s need a file %s, and --shared names another; rename yours", p.file, name)
		}
	}
	files[setup.ConfigFile] = slices.Concat(shared[setup.ConfigFile], []byte("\n"), files[setup.ConfigFile])
	maps.Copy(shared, files)
	return fmt.Sprintf("The filters are those in %s. If the parents' have changed since, make the same changes in the new folders.", p.file), nil
}

// noteLacked names the filters that the operator's own choice leaves out.
func (p parentFilters) noteLacked(text []byte) (string, error) {
	cfg, err := config.Decode(setup.ConfigFile, text)
	lacked := slices.DeleteFunc(p.names, func(name string) bool {
		return slices.ContainsFunc(cfg.Filters, func(o filter.Options) bool { return o.Name == name })
	})
	if err != nil || len(lacked) == 0 {
		return "", err
	}
	return fmt.Sprintf("Your `filters` lack %v of %s. The leaves refuse the names that such a filter may hide, unless their parents have it in leaves.optional_filters.", lacked, p.file), nil
}
