package main

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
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
	pagePaths       = "/public/pages/" // pages of HTML, packed to 30 KB for all clients
	plainPagePaths  = "/public/plain/" // pages of 30 KB that do not pack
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
		return packedPageOf(name)
	case plainPagePaths:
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

const noiseStarts = 10_000_000 // one for each name

// noiseOf returns other bytes for each name.
func noiseOf(name string, size int) []byte { return noise()[numberOf(name)%noiseStarts:][:size] }

// numberOf returns 0 for a name that crawlName has not made.
func numberOf(name string) int {
	_, digits, _ := strings.Cut(name, "-")
	n, _ := strconv.Atoi(digits)
	return max(n, 0)
}

// packedPage is a list of links, of about 130 KB before it was packed.
var packedPage = sync.OnceValue(func() []byte {
	random := rand.New(rand.NewPCG(4, 0))
	words := make([]string, 1000)
	for i := range words {
		for range 2 + random.IntN(8) {
			words[i] += string(rune('a' + random.IntN(16)))
		}
	}
	word := func() string { return words[random.IntN(len(words))] }
	var page []byte
	for range 1720 {
		page = fmt.Appendf(page, `<li class="entry"><a href="/%s/%d">%s %s %s %s</a></li>`, word(), random.IntN(1000), word(), word(), word(), word())
	}
	return fasthttp.AppendGzipBytes(nil, page)
})

// packedPageOf returns other bytes for each name. They differ in the time in gzip's header, so the origin packs only once.
func packedPageOf(name string) []byte {
	page := slices.Clone(packedPage())
	binary.LittleEndian.PutUint32(page[4:], uint32(numberOf(name)))
	return page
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
	case sitePath, plainPagePaths:
		ctx.SetContentType("text/html")
	case pagePaths, passedPagePaths:
		ctx.SetContentType("text/html")
		ctx.Response.Header.Set("Vary", "Accept-Encoding")
		ctx.Response.Header.SetContentEncoding("gzip")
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
