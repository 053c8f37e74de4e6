package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"

	"github.com/edgecache/edgecache/textfile"
)

// siteFolder returns the folder with the token of the leaves below a parent. Each
// site has its own, so that a stolen leaf reaches no other site and no member.
func siteFolder(parent host) string { return filepath.Join(OperatorFolder, "below-"+parent.name()) }

// tokenBelow returns the token with which a leaf dials parents. An address at which
// init has written no parent is taken for a member.
func (o *operator) tokenBelow(dir string, parents []string) (token string, err error) {
	for i, address := range parents {
		name, _, _ := net.SplitHostPort(address) // parseHost refuses what is left of a wrong address
		own := o.tokens[leafToken]
		if h, err := parseHost(name, DefaultPort); err == nil {
			if site, err := textfile.ReadSecret(filepath.Join(dir, siteFolder(h), leafToken)); err == nil {
				own = site
			} else if !errors.Is(err, fs.ErrNotExist) {
				return "", err
			}
		}
		if i > 0 && own != token {
			return "", fmt.Errorf("%s and %s take different tokens, and a leaf has one; name the members, or parents that one init has written together", parents[0], address)
		}
		token = own
	}
	return token, nil
}
