package guest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/plugins/artifact"
)

// downloads is the folder of the cache's directory that keeps them.
const downloads = "downloads"

// DownloadsIn returns the directory in which a cache in dir keeps downloads.
func DownloadsIn(dir string) string { return filepath.Join(dir, downloads) }

// loadRemote is [Cache.Load] for a source on a server. It asks the server only if the
// disk does not have the download.
func (c *Cache) loadRemote(source, manifest, pin string) (*Module, error) {
	if err := artifact.CheckPinned(source, pin); err != nil {
		return nil, err
	}
	var own []byte
	if manifest != "" {
		var err error
		if own, err = textfile.Read(manifest); err != nil {
			return nil, err
		}
	}
	name := artifact.Shown(source)
	vouched := func(b artifact.Bundle) (*found, error) {
		if manifest != "" {
			b.Manifest = own
		}
		return c.vouchedBundle(name, b, pin, true)
	}
	var refused error
	if b, ok := c.downloaded(source, pin); ok {
		var f *found
		if f, refused = vouched(b); refused == nil {
			return c.admit(f)
		} else if artifact.IsOCI(source) { // only at a URL can there be a new signature
			return nil, refused
		}
	}
	d, err := artifact.Pull(context.Background(), source, pin, c.options.Download)
	if err != nil {
		return nil, errors.Join(refused, fmt.Errorf("%w of %w", errDownload, err))
	}
	f, err := vouched(d.Bundle)
	if err != nil {
		return nil, err
	}
	c.keepDownload(d)
	return c.admit(f)
}

var errDownload = errors.New("download")

// Download gets a remote source from its server, so that [Cache.Load] finds it on the disk.
func (c *Cache) Download(ctx context.Context, s Source) error {
	o := c.options.Download
	o.Once = true
	d, err := artifact.Pull(ctx, s.Plugin, s.SHA256, o)
	if err == nil {
		c.keepDownload(d)
	}
	return err
}

func (c *Cache) noteMissing(s Source) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.missing, s) {
		c.missing = append(c.missing, s)
	}
}

// EndStart returns the sources whose plugins run their last modules for lack of a download,
// and ends [artifact.Options.Once]. No other method may be running.
func (c *Cache) EndStart() (missing []Source) {
	c.options.Download.Once = false
	return slices.Clone(c.missing)
}

// downloaded returns what an earlier download has left on the disk.
func (c *Cache) downloaded(source, pin string) (artifact.Bundle, bool) {
	stores := []artifact.Store{c.options.Download.Borrowed}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dir != "" {
		stores = append(stores, artifact.Store(DownloadsIn(c.dir)))
	}
	for _, s := range stores {
		b, err := s.Read(source, pin)
		if err == nil {
			return b, true
		}
		if !errors.Is(err, fs.ErrNotExist) {
			c.logger.Warn("plugins: a download on the disk is damaged, it is downloaded again", "plugin", artifact.Shown(source), "err", err)
		}
	}
	return artifact.Bundle{}, false
}

// keepDownload only logs a failure, because the plugin can run without the disk.
func (c *Cache) keepDownload(d artifact.Download) {
	if c.compile == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.open()
	if err == nil {
		err = artifact.Store(DownloadsIn(c.dir)).Keep(d)
	}
	if err != nil {
		c.logger.Warn("plugins: a download is not cached, so a restart will need its server", "plugin", artifact.Shown(d.Source), "err", err)
		return
	}
	c.logger.Info("plugins: downloaded", "plugin", artifact.Shown(d.Source), "bytes", len(d.Module))
}

// Spare makes [Cache.Prune] keep the downloads of these sources, and no longer those of the
// last call.
func (c *Cache) Spare(sources []Source) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spared = sources
}

// pruneDownloads removes the downloads of modules that are not spared, and whose [Module.Key]
// is not in keep. mu must be held.
func (c *Cache) pruneDownloads(keep []string) error {
	hashes := make([]string, len(keep))
	for i, key := range keep {
		hashes[i], _, _ = strings.Cut(key, "-")
	}
	for _, s := range c.spared {
		hashes = append(hashes, artifact.Hash(s.Plugin, s.SHA256))
	}
	return artifact.Store(DownloadsIn(c.dir)).Prune(hashes)
}
