package adapter

import (
	"errors"

	"github.com/edgecache/edgecache/plugins/guest"
)

// optionalCalls has the exports that an adapter need not have, by their bit in the
// result of ec_offers.
var optionalCalls = map[uint64]string{1: guest.ExportList, 2: guest.ExportPoll, 4: guest.ExportWatch}

// offersNoLookup is the bit with which a module says that its poll stands in for ec_lookup.
const offersNoLookup = 8

// offered returns the optional calls that the instance, which has just started, both
// exports and offers. A kit may export them all, because it learns only from the
// configuration which ones its adapter has.
func (i *instance) offered() (map[string]bool, error) {
	bits := ^uint64(offersNoLookup)
	if i.Program.Exports(guest.ExportOffers) {
		results, err := i.CallAtStart(guest.ExportOffers)
		if err != nil {
			return nil, err
		}
		bits = results[0]
	}
	offers := map[string]bool{}
	for bit, export := range optionalCalls {
		offers[export] = bits&bit != 0 && i.Program.Exports(export)
	}
	onlyPolls := offers[guest.ExportPoll] && bits&offersNoLookup != 0 && int32(bits) > 0 // -1 offers everything
	offers[guest.ExportLookup] = i.Program.Exports(guest.ExportLookup) && !onlyPolls
	if !offers[guest.ExportLookup] && !offers[guest.ExportPoll] {
		return nil, errors.New("ec_offers: a module without ec_lookup must offer ec_poll")
	}
	return offers, nil
}
