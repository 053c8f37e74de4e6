package http

import (
	"strconv"

	"github.com/valyala/fasthttp"
)

// Names of headers that several handlers write.
const (
	headerAge          = fasthttp.HeaderAge
	headerCacheControl = fasthttp.HeaderCacheControl
	headerCacheStatus  = "Cache-Status"
	headerETag         = "ETag"
	headerFilter       = "Edgecache-Filter"
	headerIndex        = "Edgecache-Index"
	headerRegistry     = "Edgecache-Registry"
)

// setHeader sets a header of the answer. It takes the name as it is spelled, which
// saves a hit the time to normalise it. fasthttp replaces line ends in the value.
func (c *call) setHeader(canonical, value string) {
	c.ctx.Response.Header.SetCanonical(asBytes(canonical), asBytes(value))
}

// setNumber does the same for a number. It overwrites c.text.
func (c *call) setNumber(canonical string, value uint64) {
	c.text = strconv.AppendUint(c.text[:0], value, 10)
	c.setHeader(canonical, asString(c.text))
}

// vary adds to the header Vary, because CORS, filters and compression each name
// request headers of their own.
func (c *call) vary(on string) { c.ctx.Response.Header.Add(fasthttp.HeaderVary, on) }
