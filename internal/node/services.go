package node

import (
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/file"
)

//go:embed services.sample.yaml
var servicesSample []byte

// ServicesFile is the file that a node serves if it has no configuration.
const ServicesFile = "./services.yaml"

// configFile is what the documentation calls the file that --config names.
const configFile = "edgecache.yaml"

// Overlooked returns the configuration file in the working directory if s names
// no file, and otherwise "".
func (s Source) Overlooked() string {
	if s.File == "" && exists(configFile) {
		return configFile
	}
	return ""
}

// servicesRegistry returns the registry of a node without a configuration.
func servicesRegistry() RegistryConfig {
	o := fileDefaults()
	o.Path = registry.Strings{ServicesFile}
	r := defaultRegistry("file", registryType{options: func() any { return o }}, registry.KindService)
	r.Name, r.Warm = "services", registry.Strings{"all"}
	return r
}

// UsesServicesFile reports whether the node runs without a configuration.
func (c *Config) UsesServicesFile() bool {
	if len(c.Registries) != 1 {
		return false
	}
	o, ok := c.Registries[0].options.(*file.Options)
	return ok && len(o.Path) == 1 && o.Path[0] == ServicesFile
}

// provideServices creates a sample file with comments if there is no file. It
// returns a text that says what the node serves.
func provideServices(path string) string {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		if _, err = os.Stat(path); err == nil { // otherwise, it is a link to a file that does not exist
			return "serving " + path
		}
	} else if err == nil {
		_, err = f.Write(servicesSample)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Sprintf("serving %s, which cannot be read or written (%v): starting empty", path, err)
	}
	return "serving " + path + ", a sample written just now: edit it, changes are seen at once"
}
