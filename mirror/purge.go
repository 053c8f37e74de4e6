package mirror

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/edgecache/edgecache/internal/model/addresses"
)

// TakesPurgesFrom reports whether Options.PurgeFrom has an address.
func (o *Options) TakesPurgesFrom(sender netip.Addr) bool {
	return slices.ContainsFunc(o.PurgeFrom, func(text string) bool {
		network, _ := addresses.ParseNetwork(text) // it is valid
		return network.Contains(sender)
	})
}

func (o *Options) checkPurgeFrom() error {
	var errs []error
	for i, text := range o.PurgeFrom {
		if _, err := addresses.ParseNetwork(text); err != nil {
			errs = append(errs, fmt.Errorf("purge_from[%d]: %w", i, err))
		}
	}
	if len(o.PurgeFrom) > 0 && o.IsBackend() {
		errs = append(errs, errors.New("purge_from: a mirror without a port gets no PURGE; listen expected beside it"))
	}
	return errors.Join(errs...)
}
