package adapter

import "github.com/edgecache/edgecache/plugins/guest"

// optionalCalls has the exports that an adapter need not have, by their bit in the
// result of ec_offers.
var optionalCalls = map[uint64]string{1: guest.ExportList, 2: guest.ExportPoll, 4: guest.ExportWatch}

// offered returns the optional calls that the instance, which has just started, both
// exports and offers. A kit may export them all, because it learns only from the
// configuration which ones its adapter has.
func (i *instance) offered() (map[string]bool, error) {
	bits := ^uint64(0)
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
	return offers, nil
}
