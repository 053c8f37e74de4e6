package node

import (
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

//go:embed services.sample.yaml
var servicesSample []byte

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
