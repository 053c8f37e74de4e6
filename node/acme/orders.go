package acme

import (
	"encoding/json"
	"os"
	"time"

	"github.com/edgecache/edgecache/internal/base/durable"
)

// Let's Encrypt allows an account five failed validations of a name at once, and one more each 12 minutes.
const (
	ordersAtOnce = 4
	orderEvery   = 15 * time.Minute
)

// orders is a token bucket for the orders of one domain. Its JSON is on disk, and an order is paid
// before it is placed. So a node that crashes again and again stays within the authority's limits.
type orders struct {
	Directory string
	FullAt    time.Time // when the bucket will be full again
	Failure   *failure  `json:",omitempty"` // of the last order
}

// readOrders returns a full bucket if the file is missing or damaged, or is about another authority.
func readOrders(file, directory string) orders {
	var o orders
	text, err := os.ReadFile(file)
	if err != nil || json.Unmarshal(text, &o) != nil || o.Directory != directory {
		return orders{Directory: directory}
	}
	if latest := time.Now().Add(ordersAtOnce * orderEvery); o.FullAt.After(latest) { // the clock was set back
		o.FullAt = latest
	}
	return o
}

func (o orders) write(file string) error {
	text, _ := json.Marshal(o) // its time is near the present
	return durable.WriteFile(file, text)
}

// next returns when an order may be placed.
func (o orders) next() time.Time { return o.FullAt.Add(-(ordersAtOnce - 1) * orderEvery) }

// paid returns the bucket after an order.
func (o orders) paid(now time.Time) orders {
	o.FullAt = later(o.FullAt, now).Add(orderEvery)
	return o
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
