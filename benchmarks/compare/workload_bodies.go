package main

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"

	"github.com/valyala/fasthttp"
)

// Beside originPath, a quickOrigin has these folders.
const (
	passedPath      = "/passed/"       // documents that no server stores
	packablePath    = "/packable/"     // 20 KB of JSON, with gzip for clients that take it
	sitePath        = "/site/"         // the documents as pages of HTML
	pagePaths       = "/public/pages/" // pages of 30 KB that do not pack, as if the origin had packed them
	passedPagePaths = passedPath + "pages/"
	largePath       = "/large/"
	hugePath        = "/huge/"
)

const (
	pageSize  = 30_000
	largeSize = 100_000
	hugeSize  = 100_000_000
)

// originBody returns the origin's answer for a name, or nil if there is no such folder.
func originBody(folder, name string) []byte {
	switch folder {
	case originPath, passedPath, sitePath:
		before, after, _ := strings.Cut(document, `"web"`)
		return append(strconv.AppendQuote(append(make([]byte, 0, len(document)+len(name)), before...), name), after...)
	case packablePath:
		return packable()
	case pagePaths, passedPagePaths:
		return noiseOf(name, pageSize)
	case largePath:
		return noiseOf(name, largeSize)
	case hugePath:
		return noiseOf(name, hugeSize)
	}
	return nil
}

// noise does not pack, like the archives of packages.
var noise = sync.OnceValue(func() []byte {
	bytes := make([]byte, hugeSize+noiseStarts)
	_, _ = rand.NewChaCha8([32]byte{}).Read(bytes) // it cannot fail
	return bytes
})

const noiseStarts = 1 << 16

// noiseOf returns other bytes for each name.
func noiseOf(name string, size int) []byte {
	var i int
	_, _ = fmt.Sscanf(name, crawlFormat, &i) // any other name gets the bytes of the first
	return noise()[i%noiseStarts:][:size]
}

// packable is like the index of a package's versions.
var packable = sync.OnceValue(func() []byte {
	var versions []string
	for i := range 100 {
		versions = append(versions, fmt.Sprintf(`{"version":"1.%d.0","sum":%q,"description":%q}`,
			i, hex.EncodeToString(noise()[20*i:][:20]), strings.Repeat("Finds services. ", 7)))
	}
	return []byte("[" + strings.Join(versions, ",") + "]")
})

// writeBody answers with what originBody returned.
func writeBody(ctx *fasthttp.RequestCtx, folder string, body []byte) {
	ctx.SetContentType("application/json")
	switch folder {
	case sitePath, pagePaths, passedPagePaths:
		ctx.SetContentType("text/html")
	case largePath, hugePath:
		ctx.SetContentType("application/octet-stream")
	case packablePath:
		ctx.Response.Header.Set("Vary", "Accept-Encoding")
		if ctx.Request.Header.HasAcceptEncoding("gzip") {
			ctx.Response.Header.SetContentEncoding("gzip")
			body = fasthttp.AppendGzipBytes(nil, body)
		}
	}
	ctx.Response.SetBodyRaw(body)
}
