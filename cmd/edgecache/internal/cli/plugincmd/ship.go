package plugincmd

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/guest"
)

func pluginPushCommand(std streams) *cobra.Command {
	var files pluginFiles
	c := &cobra.Command{
		Use:   "push [MODULE.wasm] oci://HOST/NAME:TAG",
		Short: "Put a plugin into an OCI registry",
		Long: "Push a module with its manifest and signature to an OCI registry, and print its reference for the configuration.\n" +
			"The same files give the same digest.\n" + defaultModule + neverBuilt,
		Example: "  edgecache plugin push mine oci://registry.example.com/plugins/mine:1.0.0",
		Args:    term.Args(cobra.RangeArgs(1, 2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			source, target := hereOr(args[:len(args)-1]), args[len(args)-1]
			if !artifact.IsOCI(target) || artifact.IsRemote(source) {
				return term.Usage(cmd, errors.New("a local module, and then oci://HOST/NAME:TAG expected"))
			}
			module, err := ModuleToShip(std.err, source)
			if err != nil {
				return err
			}
			b, err := guest.Pack(module, files.manifestOf(module))
			if err != nil {
				return err
			}
			pinned, err := artifact.Push(cmd.Context(), b, target, files.remote.Options(target))
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(std.out, pinned)
			return err
		},
	}
	files.flags(c, false)
	files.remoteFlags(c)
	return c
}

func pluginPullCommand(std streams) *cobra.Command {
	var files pluginFiles
	dir := ""
	c := &cobra.Command{
		Use:   "pull SOURCE",
		Short: "Download a plugin from an OCI registry or a URL",
		Long: "Download a module with its manifest and signature from oci://HOST/NAME:TAG or https://….\n" +
			"No file is overwritten. Nodes download plugins by themselves.",
		Example: "  edgecache plugin pull oci://registry.example.com/plugins/mine:1.0.0 --dir plugins",
		Args:    term.Args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !artifact.IsRemote(args[0]) {
				return term.Usage(cmd, errors.New("oci://HOST/NAME:TAG or https://… expected"))
			}
			m, b, err := files.download(args[0])
			if err != nil {
				return err
			}
			file := m.Manifest.Name + ".wasm"
			if m.IsScript() {
				file = m.Manifest.Name + ".js"
			}
			written, err := writeBundle(filepath.Join(dir, file), b)
			if err != nil {
				return err
			}
			for _, path := range written {
				fmt.Fprintln(std.err, "wrote", path)
			}
			_, err = fmt.Fprintln(std.out, m.Path)
			return err
		},
	}
	files.remoteFlags(c)
	c.Flags().StringVar(&dir, "dir", ".", "the folder for the files")
	return c
}

// download returns the module of a remote source, whose Path is the pinned form, and the
// files as the server has them.
func (p *pluginFiles) download(source string) (*guest.Module, artifact.Bundle, error) {
	d, err := artifact.Pull(p.command.Context(), source, "", p.remote.Options(source))
	if err != nil {
		return nil, d.Bundle, err
	}
	b := d.Bundle
	if p.manifest != "" {
		if b.Manifest, err = artifact.ReadManifest("", p.manifest); err != nil {
			return nil, d.Bundle, err
		}
	}
	m, err := p.through(func(c *guest.Cache) (*guest.Module, error) { return c.LoadBundle(artifact.Shown(d.Source), b, "") })
	return m, d.Bundle, err
}

// writeBundle writes the files of a plugin, and returns their paths. It refuses a
// manifest or a signature of another version there, which would count for this one.
func writeBundle(module string, b artifact.Bundle) (written []string, err error) {
	files := map[string][]byte{module: b.Module, artifact.ManifestPath(module): b.Manifest, module + artifact.SignatureSuffix: b.Signature}
	paths := slices.Sorted(maps.Keys(files))
	for _, path := range paths {
		if there, err := os.ReadFile(path); err == nil && (files[path] == nil || !bytes.Equal(there, files[path])) {
			return nil, fmt.Errorf("%s is there already, and is not of this version: remove it, or name another folder with --dir", path)
		} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	if err := os.MkdirAll(filepath.Dir(module), 0o755); err != nil {
		return nil, err
	}
	written = slices.DeleteFunc(paths, func(path string) bool { return files[path] == nil })
	for _, path := range written {
		if err := os.WriteFile(path, files[path], 0o644); err != nil {
			return nil, err
		}
	}
	return written, nil
}
