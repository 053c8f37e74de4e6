package plugincmd

import (
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/plugins/artifact"
)

// A Remote has the flags of a command that reaches an OCI registry or a URL.
type Remote struct {
	options artifact.Options
	plain   bool
}

// Flags adds the flags to a command.
func (r *Remote) Flags(c *cobra.Command) {
	c.Flags().StringVar(&r.options.TLS.CA, "registry-ca", "", "PEM file of further authorities, for oci:// and https://")
	c.Flags().StringVar(&r.options.CredentialsFile, "registry-config", "", "file with logins, for oci:// and https:// (default: Docker's config.json)")
	c.Flags().DurationVar(&r.options.Timeout, "registry-timeout", artifact.DefaultTimeout, "how long a download or an upload may take")
	c.Flags().BoolVar(&r.plain, "plain-http", false, "reach the server of the plugin without TLS")
}

// Options returns what the flags say, for one source.
func (r *Remote) Options(source string) artifact.Options {
	o := r.options
	if r.plain {
		o.PlainHTTP = []string{artifact.Host(source)}
	}
	if o.CredentialsFile == "" {
		o.CredentialsFile = dockerConfig()
	}
	return o
}

// dockerConfig returns the file that docker login has written, or "".
func dockerConfig() string {
	dir := os.Getenv("DOCKER_CONFIG")
	if dir == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return ""
		}
		dir = filepath.Join(home, ".docker")
	}
	path := filepath.Join(dir, "config.json")
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}
