package initcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/goccy/go-yaml"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/node/config"
)

// shared returns what all nodes of the plan have in their folders. Later members
// get what the first ones got, since members that differ share no records.
func (f *initFlags) shared() (setup.Files, error) {
	if f.plan.Role != setup.Member {
		return f.sharedByLeaves()
	}
	if f.file != "" {
		return readShared(f.file, f.plan.Role)
	}
	if _, err := os.Stat(filepath.Join(f.dir, setup.OperatorFolder)); err != nil {
		return setup.Sample(), nil
	}
	return readShared(filepath.Join(f.dir, setup.OperatorFolder, setup.SharedFolder, setup.ConfigFile), f.plan.Role)
}

// sharedByLeaves returns the files of --shared, and the filters of the parents.
func (f *initFlags) sharedByLeaves() (files setup.Files, err error) {
	files = setup.Files{}
	if f.file != "" {
		if files, err = readShared(f.file, f.plan.Role); err != nil {
			return nil, err
		}
	}
	above, err := f.filtersAbove()
	if err == nil && len(above.names) > 0 {
		f.filtersNote, err = above.addTo(files, f.plan.Role)
	}
	return files, err
}

// readShared returns a configuration, and the files that it names by relative paths.
// It may also name the certificate and the key that init makes for each node.
func readShared(file string, role setup.Role) (setup.Files, error) {
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	return sharedOf(file, textfile.LineFeeds(text), role)
}

// sharedOf is [readShared] for some sections of a file.
func sharedOf(file string, text []byte, role setup.Role) (setup.Files, error) {
	cfg, err := config.Decode(file, text)
	if err != nil {
		return nil, err
	}
	if text, err = sectionsOf(text, role); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	files := setup.Files{}
	for _, in := range cfg.RelativeInputs() {
		err := addFiles(files, filepath.Dir(file), in)
		nodesOwn := errors.Is(err, fs.ErrNotExist) && slices.Contains([]string{setup.CertFile, setup.KeyFile}, filepath.Clean(in.Path))
		switch {
		case nodesOwn && role == setup.Leaf:
			return nil, fmt.Errorf("%s: it names %s, but leaves share one folder and get no certificate; put your own beside the configuration", file, in.Path)
		case err != nil && !nodesOwn:
			return nil, fmt.Errorf("%s: %w; init copies such files from beside the configuration, and leaves absolute paths to you", file, err)
		}
	}
	if _, taken := files[setup.ConfigFile]; taken {
		return nil, fmt.Errorf("%s: it reads a file %s, which is the name of each node's configuration; rename that file", file, setup.ConfigFile)
	}
	files[setup.ConfigFile] = text
	return files, nil
}

// describeShared tells a plan of the mirrors and the ports in its shared configuration.
func describeShared(p *setup.Plan) error {
	cfg, err := config.Decode(setup.ConfigFile, p.Shared[setup.ConfigFile])
	if err != nil {
		return err
	}
	p.Listens = []string{cfg.DNS.Listen, cfg.Nacos.Listen}
	for _, o := range cfg.MirrorPorts {
		p.Listens = append(p.Listens, o.Listen, o.ListenRedirect)
	}
	for i := range cfg.Registries {
		r := &cfg.Registries[i]
		if p.Registries = append(p.Registries, r.Name); r.Mirror() != nil {
			p.Mirrors = append(p.Mirrors, r.Name)
		}
	}
	return nil
}

// sectionsOf returns a configuration in a form that can follow the sections that init
// writes. That is its own text, with the comments, unless it is JSON or the like.
func sectionsOf(text []byte, role setup.Role) ([]byte, error) {
	var sections yaml.MapSlice
	if err := yaml.UnmarshalWithOptions(text, &sections, yaml.UseOrderedMap()); err != nil {
		return nil, err
	}
	for _, s := range sections {
		switch name := fmt.Sprint(s.Key); {
		case slices.Contains(setup.OwnSections, name):
			return nil, fmt.Errorf("init writes the section %s itself; take it out, and add its keys to the files that init writes", name)
		case role != setup.Member && (name == "registries" || name == "feeds"):
			return nil, fmt.Errorf("a leaf has no %s, it asks its parent; take the section out", name)
		}
	}
	if _, err := config.Decode("", append([]byte("node:\n  name: a\n\n"), text...)); err == nil {
		return text, nil
	}
	return yaml.MarshalWithOptions(sections, yaml.IndentSequence(true))
}
