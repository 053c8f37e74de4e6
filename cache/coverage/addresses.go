package coverage

import "slices"

// A response that is not shareable stays with its client's address. No sample can tell whether the clients of
// an outage will have the addresses of today, and builds seldom do. So the forecast names both ends.

// withNewAddresses returns what is left of a percentage of answered reads if each client has a new address.
func (o *Outage) withNewAddresses(percent int, answered []*demand) int {
	portable := slices.DeleteFunc(slices.Clone(answered), func(d *demand) bool { return slices.ContainsFunc(d.keys, o.staysWithAddress) })
	if len(portable) == len(answered) {
		return percent
	}
	return int(float64(percent) * float64(sum(portable, readsOf)) / float64(max(sum(answered, readsOf), 1)))
}

// staysWithAddress reports whether a client's own address has chosen the response. All unknown clients have the same.
func (o *Outage) staysWithAddress(k *Key) bool {
	if o.Mirror == nil || !k.Headers.Known() {
		return false
	}
	for name, value := range k.Headers.All() {
		if name == "X-Forwarded-For" {
			return value != o.Mirror.AddressOfUnknown()
		}
	}
	return false
}
