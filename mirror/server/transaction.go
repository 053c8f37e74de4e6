package server

import (
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A transaction is one request as its mirror sees it. It knows no socket and cannot answer, so the
// parts that only judge or change a request get this in place of the connection.
type transaction struct {
	request request
	scratch []byte
	hashed  []byte     // see [mirror.AppendConcealed]
	target  []byte     // of a request that has named its mirror in the target
	set     []setField // see [chain.appendSet]

	setup   *setup
	route   route
	query   registry.Query
	inner   *inner          // nil unless it is a handler's fetch
	upload  *upload         // nil: nobody has begun to read a body
	content []byte          // what [conn.takeContent] has read of that body
	counted traffic.Request // each part adds what it knows

	selecting mirror.Fields // see [transaction.selectingFields]
	address   []byte        // likewise
	vouched   []byte        // the address that [conn.vouchForAddress] has put into the request

	othersStatus int // of the response that the request has found for another address; 0: none
}

// judged returns the name of [appendJudged], which aliases t.scratch.
func (t *transaction) judged(target string) string {
	t.scratch = appendJudged(t.scratch[:0], target)
	return asString(t.scratch)
}
