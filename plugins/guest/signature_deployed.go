package guest

import (
	"errors"

	"github.com/edgecache/edgecache/plugins/artifact"
)

// CheckTrusted returns an error unless a trusted key has signed the module at a path and
// its manifest. That is demanded of a deployed version whatever Require says, or one admin
// token could run any code with the secrets of all nodes.
func (o *Options) CheckTrusted(path string) error {
	b, err := artifact.Read(path, "")
	if err != nil {
		return err
	}
	if b.Manifest == nil {
		b.Manifest = manifestWithin(b.Module)
	}
	switch signed, err := o.signed("its signature", b); {
	case err != nil:
		return err
	case signed == nothingSigned:
		return errors.New("a deployed version needs the signature of a key in plugins.trust: edgecache plugin sign makes it")
	case signed == moduleSigned && !isWithin(b.Manifest, b.Module):
		return errors.New("its signature covers the module but not its manifest: sign again with edgecache plugin sign")
	}
	return nil
}
