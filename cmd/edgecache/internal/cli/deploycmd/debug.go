package deploycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
)

// saveFixture writes the newest failure of a plugin to a new file.
func saveFixture(g *cli.Globals, ctx context.Context, c *client.Client, name, service, path string) error {
	fixture, err := c.PluginFixture(ctx, name, service)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // it has data of clients and registries
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists; name another file after --fixture", path)
	}
	if err != nil {
		return err
	}
	_, err = file.WriteString(fixture.YAML)
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	f := fixture.Failure
	if g.Output == "json" {
		return g.PrintJSON(f)
	}
	_, err = fmt.Fprintf(g.Stdout, "%s: %s\nnext: edgecache plugin test MODULE --fixtures %[1]s\n", path,
		term.Clean(fmt.Sprintf("%s for %s: %s", f.Kind, cmp.Or(f.Service, "all services"), f.Error)))
	return err
}
