openapi: 3.1.0
info:
  title: edgecache
  version: "1"
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    The HTTP interface of one node. The data port (`http.listen`) answers lookups, and takes writes of values if a
    registry allows them. The admin port (`admin.listen`) serves the same routes, and also the routes whose `servers`
    list only the admin port.

    Within `/v1`, fields and parameters are only added, never removed. A parameter or body field that is unknown or
    given twice is refused with 400. Answers leave out empty fields unless they are required. Lists are never null.
    Times are RFC 3339 in UTC. Durations are written as `250ms` or `36h`.

    HEAD works wherever GET does, except on a watch and with `index` or `wait`, where it gets 400. Any other method of a
    known path gets 405 `method` and `Allow`. An unknown path gets 404.

    Errors are `application/problem+json` (RFC 9457). A defect of the node is 500 `internal`. A request that is not HTTP, or
    larger than the limits, gets 400, 413, 414 or 431, and one that is too slow 408 `bad-request`. Its connection is closed.

    The admin port answers 403 if `Host` is not a loopback name, in its certificate or in `admin.hosts`, and if a web page of another
    site asks. It sends no CORS headers. A data port on the loopback without TLS answers 403 to a client that needs no
    token if `Host` is a name that somebody could register, unless `http.hosts` lists the name.
servers:
  - {url: "http://127.0.0.1:7400", description: data port}
  - {url: "http://127.0.0.1:7401", description: admin port}
tags:
  - {name: lookup, description: "Where is a service, and what is it?"}
  - {name: write, description: "Set and delete values in a registry that has `write: true`"}
  - {name: health, description: The node itself; no token is needed}
  - {name: change, description: Change what the node holds and does; admin port}
  - {name: inspect, description: What the node holds and does; admin port}
  - {name: mcp, description: "The API of MCP registries, on the data port if `http.faces` has mcp; also under /v0"}
  - {name: mcp-server, description: "The node as an MCP server, on the data port if `http.faces` has mcp-server"}
  - {name: a2a, description: "The cards of A2A agents, on the data port if `http.faces` has a2a"}
  - {name: catalog, description: "Catalogues of agents and MCP servers, on the data port if `http.faces` has catalog"}
security:
  - {}
  - token: [read]

paths:
  /v1/services/{name}:
    get:
      tags: [lookup]
      operationId: lookup
      summary: Look a service up, resolved through the registries
      description: |
        The node asks the registries that cover the name, in the order of the configuration. The first registry that has
        the service answers. With `index`, the request blocks until the answer changes. Running filters may read further
        parameters.
      parameters:
        - &name {$ref: "#/components/parameters/name"}
        - &health {$ref: "#/components/parameters/health"}
        - &tag {$ref: "#/components/parameters/tag"}
        - &version {$ref: "#/components/parameters/version"}
        - &zone {$ref: "#/components/parameters/zone"}
        - &port {$ref: "#/components/parameters/port"}
        - &filter {$ref: "#/components/parameters/filter"}
        - &view {$ref: "#/components/parameters/view"}
        - &kind {$ref: "#/components/parameters/kind"}
        - &max_age {$ref: "#/components/parameters/max_age"}
        - &index {$ref: "#/components/parameters/index"}
        - &wait {$ref: "#/components/parameters/wait"}
        - &request_cache_control {$ref: "#/components/parameters/cache_control"}
        - &if_none_match {$ref: "#/components/parameters/if_none_match"}
        - &client_zone {$ref: "#/components/parameters/client_zone"}
        - &origin {$ref: "#/components/parameters/origin"}
      responses: &lookup_responses
        "200": {$ref: "#/components/responses/Answer"}
        "304": {$ref: "#/components/responses/NotModified"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/LookupForbidden"}
        "404": {$ref: "#/components/responses/LookupNotFound"}
        "414": {$ref: "#/components/responses/PathTooLong"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "431": {$ref: "#/components/responses/HeadersTooLarge"}
        "502": {$ref: "#/components/responses/RegistryFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "504": {$ref: "#/components/responses/Timeout"}
  /v1/registries/{registry}/services/{name}:
    get:
      tags: [lookup]
      operationId: lookupInRegistry
      summary: Look a service up in one registry alone
      parameters:
        - &registry {$ref: "#/components/parameters/registry"}
        - *name
        - *health
        - *tag
        - *version
        - *zone
        - *port
        - *filter
        - *view
        - *kind
        - *max_age
        - *index
        - *wait
        - *request_cache_control
        - *if_none_match
        - *client_zone
        - *origin
      responses: *lookup_responses
  /v1/values/{name}:
    get:
      tags: [lookup]
      operationId: value
      summary: Get the value of a name
      description: |
        Asks the registries of the kind `value`, and answers with the bytes that the first of them has, like a lookup with
        `kind=value&view=document`. Running filters may read further parameters.
      parameters:
        - *name
        - name: registry
          in: query
          description: Only this registry.
          schema: {type: string}
          example: users
        - *max_age
        - *index
        - *wait
        - *request_cache_control
        - *if_none_match
        - *client_zone
        - *origin
      responses:
        "200": {$ref: "#/components/responses/Value"}
        "304": {$ref: "#/components/responses/NotModified"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/LookupForbidden"}
        "404": {$ref: "#/components/responses/LookupNotFound"}
        "414": {$ref: "#/components/responses/PathTooLong"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "431": {$ref: "#/components/responses/HeadersTooLarge"}
        "502": {$ref: "#/components/responses/RegistryFailed"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "504": {$ref: "#/components/responses/Timeout"}
    put:
      tags: [write]
      operationId: setValue
      summary: Set the value of a name
      description: |
        Writes the body to the registry, byte for byte, and answers once no synced node serves the old value. The
        registry checks a condition against its own content, in one step with the write. The node never repeats a write.
      security: [{}, {token: [write]}]
      parameters:
        - *name
        - &write_registry
          name: registry
          in: query
          description: The registry to write to. Without it, the first one that a lookup of the value would ask.
          schema: {type: string}
          example: users
        - name: ttl
          in: query
          description: After so long the registry deletes the value; at least 1ms. Without it, the value stays.
          schema: {type: string}
          example: 10m
        - &if_match
          name: If-Match
          in: header
          description: Write only if the value has one of these ETags or, with `*`, if there is a value.
          schema: {type: string}
        - name: If-None-Match
          in: header
          description: Write only if there is no value.
          schema: {type: string, enum: ["*"]}
      requestBody:
        description: The value. The node takes any media type, and does not keep it.
        content: {application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        "200":
          description: The registry has the value, and all nodes have confirmed its invalidation, or are fenced.
          headers:
            ETag: {$ref: "#/components/headers/ETag"}
            Edgecache-Registry: {$ref: "#/components/headers/Edgecache-Registry"}
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Confirmation"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "405": {$ref: "#/components/responses/ReadOnly"}
        "412": {$ref: "#/components/responses/Precondition"}
        "413": {$ref: "#/components/responses/ValueTooLarge"}
        "502": {$ref: "#/components/responses/WriteFailed"}
        "504": {$ref: "#/components/responses/WriteInDoubt"}
    delete:
      tags: [write]
      operationId: deleteValue
      summary: Delete the value of a name
      description: Works like PUT. Without a condition, it is no error if there is no value.
      security: [{}, {token: [write]}]
      parameters: [*name, *write_registry, *if_match]
      responses:
        "200":
          description: The registry has no value, and all nodes have confirmed the invalidation, or are fenced.
          headers:
            Edgecache-Registry: {$ref: "#/components/headers/Edgecache-Registry"}
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Confirmation"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "405": {$ref: "#/components/responses/ReadOnly"}
        "412": {$ref: "#/components/responses/Precondition"}
        "502": {$ref: "#/components/responses/WriteFailed"}
        "504": {$ref: "#/components/responses/WriteInDoubt"}
  /v1/explanations/{name}:
    get:
      tags: [lookup]
      operationId: explain
      summary: Say why the answer for a name is fresh or stale
      description: |
        Makes the lookup, and describes what the node holds from each registry that was asked. A name that does not exist
        and a lookup that fails get 200 too. Names of nodes and feeds, errors of fetches, and all of an invalidation but
        its mode are told only on the admin port, to a caller who may read all names.
      parameters:
        - *name
        - name: registry
          in: query
          description: Only this registry.
          schema: {type: string}
          example: consul
        - *kind
        - *max_age
        - *request_cache_control
      responses:
        "200":
          description: The explanation.
          headers:
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Explanation"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/LookupForbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/RateLimited"}
  /v1/services:
    get:
      tags: [lookup]
      operationId: list
      summary: List the names of services, in byte order
      description: |
        A name that exists while a client reads all pages is listed exactly once. Names that a filter denies are left out.
        `Cache-Control: no-cache` loads the list again.
        Running filters may read further parameters.
      parameters:
        - &prefix {$ref: "#/components/parameters/prefix"}
        - *kind
        - &limit {$ref: "#/components/parameters/limit"}
        - &cursor {$ref: "#/components/parameters/cursor"}
        - *index
        - *wait
        - *if_none_match
        - &accept_encoding {$ref: "#/components/parameters/accept_encoding"}
        - *origin
      responses:
        "200": {$ref: "#/components/responses/Names"}
        "304": {$ref: "#/components/responses/NamesNotModified"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "503": {$ref: "#/components/responses/NotReady"}
  /v1/registries/{registry}/services:
    get:
      tags: [lookup]
      operationId: listInRegistry
      summary: List the names that one registry has
      description: A mirror has no such names. `GET /v1/entries` lists its stored URLs.
      parameters:
        - *registry
        - *prefix
        - *kind
        - *limit
        - *cursor
        - *index
        - *wait
        - *if_none_match
        - *accept_encoding
        - *origin
      responses:
        "200": {$ref: "#/components/responses/Names"}
        "304": {$ref: "#/components/responses/NamesNotModified"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "503": {$ref: "#/components/responses/NotReady"}
  /v1/tools:
    get:
      tags: [lookup]
      operationId: tools
      summary: Find the MCP servers that have a tool
      description: |
        The answer comes from memory, also while a server is down. The node asks the servers that a registry of type
        `tools` names. A search answers with the servers that have a matching tool, and with these tools alone. Running
        filters may hide servers, and may read further parameters.
      parameters:
        - {$ref: "#/components/parameters/search"}
        - {$ref: "#/components/parameters/server"}
        - *limit
        - *cursor
        - *accept_encoding
        - *origin
      responses:
        "200": {$ref: "#/components/responses/Tools"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "503": {$ref: "#/components/responses/NotReady"}
  /v1/tools/search:
    get:
      tags: [lookup]
      operationId: searchTools
      summary: Rank the tools of all MCP servers for a name, words or a sentence
      description: |
        A tool needs only one of the words, in any form. A tool whose name is the query comes first. Servers that the
        token's rules or a filter hide have no influence on the answer. Running filters may read further parameters.
      parameters:
        - {$ref: "#/components/parameters/q"}
        - {$ref: "#/components/parameters/hits"}
        - *accept_encoding
        - *origin
      responses:
        "200": {$ref: "#/components/responses/FoundTools"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "503": {$ref: "#/components/responses/NotReady"}
    post:
      tags: [lookup]
      operationId: searchToolsByBody
      summary: The same, for a query that is too long for a URL
      parameters:
        - *accept_encoding
        - *origin
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Search"}
            example: {q: "Will it rain tomorrow?", limit: 5}
      responses:
        "200": {$ref: "#/components/responses/FoundTools"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "503": {$ref: "#/components/responses/NotReady"}
  /v1/skills/search:
    get:
      tags: [lookup]
      operationId: searchSkills
      summary: Rank the skills of all agents for a name, words or a sentence
      description: |
        The search works as that for tools does. An agent without skills is found by the name and the description of its card.
      parameters:
        - {$ref: "#/components/parameters/q"}
        - {$ref: "#/components/parameters/hits"}
        - *accept_encoding
        - *origin
      responses:
        "200": {$ref: "#/components/responses/FoundSkills"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "503": {$ref: "#/components/responses/NotReady"}
    post:
      tags: [lookup]
      operationId: searchSkillsByBody
      summary: The same, for a query that is too long for a URL
      parameters:
        - *accept_encoding
        - *origin
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Search"}
            example: {q: "Will it rain tomorrow?", limit: 5}
      responses:
        "200": {$ref: "#/components/responses/FoundSkills"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "503": {$ref: "#/components/responses/NotReady"}
  /v1/lookup:
    post:
      tags: [lookup]
      operationId: batch
      summary: Look up as many as 1000 services at once
      description: The results come in the order of the request. The status is 200 even if every item failed.
      parameters:
        - *request_cache_control
        - *client_zone
        - *origin
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Batch"}
            example: {services: [{name: web}, {name: db, registry: consul}], health: passing}
      responses:
        "200":
          description: One result per service asked for.
          headers:
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
            Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
            Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
            Vary: {$ref: "#/components/headers/Vary"}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/BatchResults"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
  /v1/watch:
    get:
      tags: [lookup]
      operationId: watch
      summary: Follow services as server-sent events
      description: |
        The events are `reset` (forget everything; the full state follows), `upsert` (data: a Service), `delete` (data:
        `{"name","registry","index"}`; the service is gone, or no instance of it is selected), `unavailable` (data: a Problem; the service could not be loaded yet) and `synced`
        (data: `{"index"}`; the state is complete). A watch begins with `reset`, then come upserts and `synced`. Every 15 s
        the node sends the comment `: ping`. `synced` and later events have an `id`. A client that sends the last `id` as
        `Last-Event-ID` to the same node resumes after that event, as long as the node still has the event. The request
        needs `service` or `prefix`; an empty `prefix` selects all names.

        A client that resumes gets `reset` if it has missed more than 65 536 changes, if filters or the token's rules have
        changed, if a filter's verdict may change with time, or if the watch has a `prefix` and a filter may deny. A watch
        ends when its token is removed or changed.

        With `view=names`, the node sends no services. It tells caches what may have changed, also of names that it does
        not hold. The events are `change` (data: a Notice), `reset` (anything may have changed) and `synced` (all changes
        up to here were sent). `synced` comes at the beginning, and then every 5 s, unless the node itself may lack changes. The parameters that select instances,
        `version` and `max_age` are errors then. If a filter denies a name, the event names only its registry, and for a
        value there is no event.
      parameters:
        - name: service
          in: query
          description: |
            A name to follow. It may be repeated up to 1000 times, if all fit into `http.limits.header`: 8 KiB hold about
            300 short names. `POST /v1/watch` has room for 1000.
          schema: {type: array, items: {type: string}}
          example: [web]
        - *prefix
        - name: registry
          in: query
          description: Follow the services of this registry only.
          schema: {type: string}
          example: consul
        - *health
        - *tag
        - *version
        - *zone
        - *port
        - *filter
        - *kind
        - *max_age
        - name: view
          in: query
          description: What the events have.
          schema: {type: string, enum: [record, names], default: record}
        - name: authors
          in: query
          description: With `view=names` on the admin port, the notice of an invalidation says who made it, and the invalidations of mirrors come too.
          schema: {type: boolean, default: false}
        - name: Last-Event-ID
          in: header
          description: The id of the last event received; resumes after it.
          schema: {type: string}
        - *client_zone
        - *origin
      responses:
        "200": &events
          description: The stream.
          headers:
            X-Accel-Buffering: {required: true, description: Tells proxies not to hold events back., schema: {type: string, enum: ["no"]}}
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
            Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
            Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
            Vary: {$ref: "#/components/headers/Vary"}
          content:
            text/event-stream:
              schema: {type: string}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "431": {$ref: "#/components/responses/HeadersTooLarge"}
    post:
      tags: [lookup]
      operationId: watchBatch
      summary: Follow up to 1000 services as server-sent events
      description: |
        Takes the body of `POST /v1/lookup` and follows these services. The events are those of `GET /v1/watch`. Either all
        services name the same `registry`, or none names one.
      parameters:
        - *request_cache_control
        - *client_zone
        - *origin
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Batch"}
            example: {services: [{name: web}, {name: db}], health: passing}
      responses:
        "200": *events
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
        "429": {$ref: "#/components/responses/RateLimited"}
  /v1/openapi.yaml:
    get:
      tags: [inspect]
      operationId: openapi
      summary: This file, as the node's own version has it
      responses:
        "200":
          description: The file.
          headers:
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
          content: {text/yaml: {schema: {type: string}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /healthz:
    get:
      tags: [health]
      operationId: healthz
      summary: Whether the process serves
      security: []
      responses:
        "200":
          description: The process serves.
          headers: &json_headers
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
          content:
            application/json:
              schema:
                type: object
                required: [status]
                additionalProperties: false
                properties: {status: {type: string, enum: [ok]}}
        "400": {$ref: "#/components/responses/BadRequest"}
  /readyz:
    get:
      tags: [health]
      operationId: readyz
      summary: Whether the node wants traffic
      description: |
        A registry, disk or peer that is down is listed in `degraded`, but the node stays ready: otherwise one outage would
        remove all nodes from the load balancer. A node that is stopping is not ready. A caller who may not read
        `/v1/status` gets no `faults`, and only summaries: `registry down`, `registry degraded`, `feed down`, `feed degraded`,
        `filter degraded`, `plugin degraded`, `store down`, `store slow`, `store full`, `certificate ends`, `oidc degraded`,
        `audit log degraded`, `cluster degraded`, `no parent`, `parent degraded`, `unsynced`, `expelled`, `loading`, `draining`,
        `reload refused`, `reload due`, `frozen` and `other`.
      security: []
      parameters:
        - name: synced
          in: query
          description: Also answer 503 while the node is not synced, or the member that it replaces still counts. This is the health check for a balancer of leaves.
          schema: {type: boolean, enum: [true]}
        - name: copied
          in: query
          description: |
            Also answer 503 while the node is not synced, or responses have to move to or from it. Wait for this on all members
            before you replace the next one. It is no health check, since all members copy when one has died.
          schema: {type: boolean, enum: [true]}
        - name: Edgecache-Copied
          in: header
          description: |
            Also answer 503 after a member's start, until its copies have settled once. The wait lasts at most five minutes, and
            ends early if fewer than half of the members serve clients. This is the readiness probe for Kubernetes.
          schema: {type: string, enum: [once]}
      responses:
        "200":
          description: Ready.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Readiness"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "503":
          description: The node is not ready yet, or is stopping.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Readiness"}}}

  /v1/invalidate:
    servers: &admin
      - {url: "http://127.0.0.1:7401", description: admin port}
    post:
      tags: [change]
      operationId: invalidate
      summary: Invalidate cached URLs, services or values on all nodes
      description: |
        A service is invalidated if any of `services`, `tags`, `prefixes`, `urls` and `all` selects it. `registry` limits them
        to one registry; alone, it selects everything in that registry. The invalidation also covers lists of names, and the
        knowledge that a service does not exist. It is applied as a whole. Repeating a request is harmless.
      security: [{}, {token: [invalidate]}]
      parameters:
        - {name: Prefer, in: header, schema: {type: string, enum: [count]}, description: "`count` asks for `matched` in the answer, and needs the scope `read`. Counting walks all entries, unless the request has only names."}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Invalidate"}
            example: {services: [{name: web, registry: consul}], mode: verify, wait: quorum, timeout: 2s}
      responses:
        "200":
          description: The members that `wait` asks for have confirmed the invalidation.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Confirmation"}}}
        "202":
          description: The request has `wait`, and this node has applied the invalidation. Other members have not confirmed it in time, but will still get it.
          headers:
            Location: {required: true, description: Where the newest state of the invalidation is., schema: {type: string}}
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Confirmation"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
        "503": {$ref: "#/components/responses/NotDurable"}
  /v1/invalidations/{id}:
    servers: *admin
    get:
      tags: [change]
      operationId: invalidation
      summary: Which members have confirmed an invalidation
      description: A node keeps this for an hour.
      security: [{}, {token: [invalidate, read]}]
      parameters:
        - name: id
          in: path
          required: true
          description: The id from the answer to the invalidation. It contains slashes.
          schema: {type: string}
          example: 9f2c/14/8812
      responses:
        "200":
          description: No member is pending.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Confirmation"}}}
        "202":
          description: Members are pending.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Confirmation"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
  /v1/refresh:
    servers: *admin
    post:
      tags: [change]
      operationId: refresh
      summary: Fetch services again now
      description: |
        This node asks the registries for the selected services, several at a time, also for those that a registry lists
        and the node does not hold. If a call fails, the node keeps the answer that it has. `all` leaves mirrors out, so
        select one by `registry` or `urls`. Entries for a single credential are never refreshed.
      security: [{}, {token: [invalidate]}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Refresh"}
            example: {registry: consul, timeout: 30s}
      responses:
        "200":
          description: Done.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Report"}}}
        "202":
          description: Still running.
          headers:
            Location: {required: true, description: Where the report will be., schema: {type: string}}
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Report"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
  /v1/report:
    servers: *admin
    get:
      tags: [change]
      operationId: report
      summary: How the last load or refresh went, service by service
      security: [{}, {token: [invalidate, read]}]
      responses:
        "200":
          description: The report.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Report"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
  /v1/service-history:
    servers: *admin
    get:
      tags: [inspect]
      operationId: serviceHistory
      summary: The healthy instances of a registry or a service, by the minute
      description: This is the registry's own state as this member has seen it, also during a freeze. A leaf answers 400.
      security: [{}, {token: [read]}]
      parameters:
        - {name: registry, in: query, description: By default the only one with services., schema: {type: string}}
        - {name: service, in: query, description: By default all., schema: {type: string}}
      responses:
        "200":
          description: The history.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/ServiceHistory"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/freeze:
    servers: *admin
    post:
      tags: [change]
      operationId: freeze
      summary: Serve services as they were, on all nodes
      security: [{}, {token: [admin]}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/FreezeRequest"}
            example: {registry: consul, at: "2027-01-04T12:02:00Z"}
      responses: &freeze_responses
        "200":
          description: The nodes that `wait` asks for follow the command.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/FreezeReport"}}}
        "202":
          description: The command holds, and the `pending` nodes have yet to follow it.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/FreezeReport"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
        "503":
          description: "`not-durable`: the command holds, but this node's disk does not have it. Repeat it once the disk is well."
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /v1/unfreeze:
    servers: *admin
    post:
      tags: [change]
      operationId: unfreeze
      summary: Take names out of all freezes
      security: [{}, {token: [admin]}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/UnfreezeRequest"}
            example: {registry: consul}
      responses: *freeze_responses
  /v1/config/reload:
    servers: *admin
    post:
      tags: [change]
      operationId: reload
      summary: Read the configuration again
      description: The node takes over the new configuration as a whole, or refuses it. Then only the tokens, roles and rights that the file has removed are gone. The answer waits for the compilation of plugins, which `compiling` in the status shows meanwhile.
      security: [{}, {token: [admin]}]
      parameters:
        - &force {name: force, in: query, description: New versions of plugins take over without a trial., schema: {type: boolean, default: false}}
      requestBody:
        required: false
        content:
          application/json:
            schema: {type: object, additionalProperties: false}
      responses:
        "200":
          description: The new configuration is in force.
          headers: *json_headers
          content:
            application/json:
              schema:
                type: object
                required: [reloaded]
                additionalProperties: false
                properties:
                  reloaded: {type: boolean}
                  warnings: {type: array, items: {type: string}, description: "For each mirror, how many of its entries the change has made stale or useless."}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
        "422": {$ref: "#/components/responses/BadConfig"}
  /v1/cluster/reload:
    servers: *admin
    post:
      tags: [change]
      operationId: reloadCluster
      summary: Reload all members, one by one
      description: Each member checks and tries its own file before any switches. The members go back if one refuses, or if the failures of its plugins rise.
      security: [{}, {token: [admin]}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                dry_run: {type: boolean, description: Only check and try the files.}
                force: {type: boolean, description: Switch although a trial refuses a plugin's new version.}
                observe: {type: string, default: 1m, description: "How long the first member is observed if a plugin changes, at most 1h."}
                undo: {type: boolean, description: "Undo the reload that runs, and answer with its last report. If none runs, return from the last one."}
      responses:
        "202":
          description: The reload has begun. `GET` says how far it has come.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Rollout"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
        "422": {$ref: "#/components/responses/BadConfig"}
    get:
      tags: [inspect]
      operationId: clusterReload
      summary: The last reload of the cluster that this node has coordinated since its start
      security: [{}, {token: [admin]}]
      responses:
        "200":
          description: Its report, in which the plugin is `(configuration)`.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Rollout"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
  /v1/status:
    servers: *admin
    get:
      tags: [inspect]
      operationId: status
      summary: The node as its operator sees it
      security: &read_security [{}, {token: [read]}]
      responses:
        "200":
          description: The status.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/members:
    servers: *admin
    get:
      tags: [inspect]
      operationId: members
      summary: The nodes of the cluster
      security: *read_security
      responses:
        "200":
          description: All members. A single node lists itself.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Members"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/fleet:
    servers: *admin
    get:
      tags: [inspect]
      operationId: fleet
      summary: The members, and the leaves below them
      description: |
        A member answers for the whole cluster, and a leaf for the leaves below it. Those that are not synced come first, then
        those with problems; otherwise they are ordered by name. The node asks the leaves when it is asked, at most every two
        seconds. It waits up to nine seconds for parents on slow links, and four for one that hangs. The first page also has
        the leaves that are lost or refused.
      security: *read_security
      parameters:
        - {name: q, in: query, description: Only leaves whose name contains this., schema: {type: string, maxLength: 256}}
        - {name: parent, in: query, description: Only leaves that are connected to this node., schema: {type: string, maxLength: 256}}
        - {name: limit, in: query, description: The most leaves in the answer., schema: {type: integer, minimum: 1, maximum: 500, default: 100}}
        - {name: after, in: query, description: "`next` of the page before.", schema: {type: string, maxLength: 256}}
        - {name: absent, in: query, description: "Only `lost` and `refused`. No leaf is asked, and no connected one is counted.", schema: {type: boolean, default: false}}
      responses:
        "200":
          description: One page.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Fleet"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/members/join:
    servers: *admin
    post:
      tags: [change]
      operationId: join
      summary: Make one cluster of this node's and another
      description: |
        Two established clusters unite only by this request. It waits up to 20 s until the node is synced with the members of both.
        All members then count towards one majority, dead ones too. The request can be repeated, and cannot be undone.
      security: [{}, {token: [admin]}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [address]
              additionalProperties: false
              properties:
                address: {type: string, description: The `gossip.peer_listen` of a member of the other cluster.}
      responses:
        "200":
          description: The two nodes are synced members of one cluster.
          headers: *json_headers
          content:
            application/json:
              schema:
                type: object
                required: [joined]
                additionalProperties: false
                properties: {joined: {type: string}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
  /v1/members/{name}/expel:
    servers: *admin
    post:
      tags: [change]
      operationId: expel
      summary: Remove a member from the cluster for good, dead or alive
      description: |
        The other members close their connections to the expelled member, do not wait for it, and do not tell it new keys.
        The keys that the expelled member knows admit no new members, so change the key afterwards (`/v1/keyring`).
      security: [{}, {token: [admin]}]
      parameters:
        - {name: name, in: path, required: true, description: The member's name or id., schema: {type: string}}
      requestBody:
        required: false
        content:
          application/json:
            schema: {type: object, additionalProperties: false}
      responses:
        "200":
          description: The member is expelled.
          headers: *json_headers
          content:
            application/json:
              schema:
                type: object
                required: [expelled]
                additionalProperties: false
                properties: {expelled: {type: string}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
  /v1/members/{name}/forget:
    servers: *admin
    post:
      tags: [change]
      operationId: forget
      summary: Remove a dead member from the cluster, or dismiss a lost leaf
      description: |
        Use this only for a member that will not come back. The others do not wait for it, and it does not count towards
        majorities. If it comes back, it joins as a new member. If no member has the name or id, the lost leaves that have it
        are dismissed, with the leaves that were behind them.
      security: [{}, {token: [admin]}]
      parameters:
        - {name: name, in: path, required: true, description: The member's name or id., schema: {type: string}}
      requestBody:
        required: false
        content:
          application/json:
            schema: {type: object, additionalProperties: false}
      responses:
        "200":
          description: The member is forgotten.
          headers: *json_headers
          content:
            application/json:
              schema:
                type: object
                required: [forgotten]
                additionalProperties: false
                properties: {forgotten: {type: string}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
  /v1/tokens:
    servers: *admin
    get:
      tags: [inspect]
      operationId: tokens
      summary: The tokens that the node accepts, by their hashes
      description: An admin port that is open to all answers 403, because a weak token can be guessed from its hash.
      security: [{token: [admin]}]
      responses:
        "200":
          description: The lists `http.tokens`, `admin.tokens` and `leaves.tokens` in force, after rotations and revocations.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Tokens"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/tokens/{name}/status:
    servers: *admin
    parameters: &token_name
      - {name: name, in: path, required: true, schema: {type: string}, description: The token's name in `http.tokens` or `admin.tokens`.}
    get:
      tags: [inspect]
      operationId: tokenStatus
      summary: How far the rotation of a token has come, on all members
      security: [{}, {token: [admin]}]
      responses:
        "200": &token_done
          description: All members have confirmed the state.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/TokenReport"}}}
        "202": &token_unconfirmed
          description: A member has not confirmed. It follows when it is back.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/TokenReport"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/tokens/{name}/rotate:
    servers: *admin
    parameters: *token_name
    post:
      tags: [change]
      operationId: tokenRotate
      summary: Have all members accept a successor of a token too, and hand it to their leaves
      description: |
        Until the rotation is finished, a repeated request returns the same successor, or gets 400 if that is `forgotten`.
        An admin port that is open to all answers 403, also to `finish` and `revoke`.
      security: [{token: [admin]}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: {token: {type: string, minLength: 32, maxLength: 128, description: The successor. By default the node makes one.}}
      responses: &token_responses
        "200": *token_done
        "202": *token_unconfirmed
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
  /v1/tokens/{name}/finish:
    servers: *admin
    parameters: *token_name
    post:
      tags: [change]
      operationId: tokenFinish
      summary: Have all members accept only the successor
      description: The answer is 400 while connected leaves need the old token, unless `force` is set.
      security: [{token: [admin]}]
      requestBody:
        content: {application/json: {schema: {type: object, additionalProperties: false, properties: {force: {type: boolean}}}}}
      responses: *token_responses
  /v1/tokens/{name}/revoke:
    servers: *admin
    parameters: *token_name
    post:
      tags: [change]
      operationId: tokenRevoke
      summary: End a token and its successors on all members, for good
      security: [{token: [admin]}]
      requestBody:
        content: {application/json: {schema: {type: object, additionalProperties: false}}}
      responses: *token_responses
  /v1/keyring:
    servers: *admin
    get:
      tags: [inspect]
      operationId: keyring
      summary: The keys of all members, by their fingerprints
      security: [{}, {token: [admin]}]
      responses:
        "200":
          description: All members answered.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Keyring"}}}
        "202":
          description: A member did not answer.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Keyring"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/keyring/install:
    servers: *admin
    post:
      tags: [change]
      operationId: keyringInstall
      summary: Have all members accept a new key
      description: The first of three steps to change the key. Each step takes at most 10 s and may be repeated.
      security: [{}, {token: [admin]}]
      requestBody: &keyring_body
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [key]
              additionalProperties: false
              properties: {key: {type: string, minLength: 16, description: One line. It is never shown or logged.}}
      responses: &keyring_responses
        "200":
          description: All members have done the step.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Keyring"}}}
        "202":
          description: A member has not done the step. The others keep what they have done. Repeat the step.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Keyring"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
  /v1/keyring/use:
    servers: *admin
    post:
      tags: [change]
      operationId: keyringUse
      summary: Have all members use a key
      description: The second step. It begins only if every member answers and has the key.
      security: [{}, {token: [admin]}]
      requestBody: *keyring_body
      responses: *keyring_responses
  /v1/keyring/remove:
    servers: *admin
    post:
      tags: [change]
      operationId: keyringRemove
      summary: Remove a key from all members
      description: The third step. It begins only if every member answers and uses another key. Open connections stay open.
      security: [{}, {token: [admin]}]
      requestBody: *keyring_body
      responses: *keyring_responses
  /v1/registries:
    servers: *admin
    get:
      tags: [inspect]
      operationId: registries
      summary: The registries as this node sees them
      security: *read_security
      responses:
        "200":
          description: All registries, in the order of the configuration.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Registries"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/coverage:
    servers: *admin
    get:
      tags: [inspect]
      operationId: coverage
      summary: What this node's clients would get if an upstream failed now
      security: *read_security
      responses:
        "200":
          description: A forecast for each registry and mirror, in the order of the configuration.
          headers: *json_headers
          content:
            application/json:
              schema:
                type: object
                required: [coverage]
                additionalProperties: false
                properties: {coverage: {type: array, items: {$ref: "#/components/schemas/Coverage"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/plugins:
    servers: *admin
    get:
      tags: [inspect]
      operationId: plugins
      summary: The plugins that run
      security: *read_security
      responses:
        "200":
          description: All plugins.
          headers: *json_headers
          content:
            application/json:
              schema:
                type: object
                required: [plugins]
                additionalProperties: false
                properties: {plugins: {type: array, items: {$ref: "#/components/schemas/Plugin"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/plugins/{name}/logs:
    servers: *admin
    get:
      tags: [inspect]
      operationId: pluginLog
      summary: The last 1000 lines, requests and failures of a plugin
      description: They do not depend on the level of the node's log. To follow them, ask again with `after`.
      security: [{}, {token: [admin]}]
      parameters:
        - {name: name, in: path, required: true, description: The name of the filter or registry in the configuration., schema: {type: string}}
        - {name: after, in: query, description: "`last` of an earlier answer, to get only newer lines.", schema: {type: integer, minimum: 0}}
        - {name: node, in: query, description: "One of `peers`, whose log the node then fetches. The status is 404 if that member gives none.", schema: {type: string}}
      responses:
        "200":
          description: The lines, the oldest first.
          headers: *json_headers
          content:
            application/json:
              schema:
                type: object
                required: [lines, last]
                additionalProperties: false
                properties:
                  last: {type: integer, description: The number of the newest line.}
                  lost: {type: integer, description: Lines that were asked for and are no longer kept.}
                  node: {type: string, description: Whose log this is.}
                  peers: {type: array, items: {type: string}, description: "The other members, each of which has a log of its own."}
                  lines:
                    type: array
                    items:
                      type: object
                      required: [at, kind, sha256, text]
                      additionalProperties: false
                      properties:
                        at: {type: string, format: date-time}
                        kind: {type: string, enum: [debug, info, warn, error, http, socket, dns, answer, notice, failure, trial], description: "The first four are the plugin's own lines. A notice says what the node does not use of its output, and comes once."}
                        sha256: {type: string, description: Of the module.}
                        service: {type: string}
                        text: {type: string, description: "Of a request: the method, the URL, and in brackets its query with masked values; the socket, or the DNS question."}
                        outcome: {type: string, description: "Of a request: its status, or why there is none."}
                        took_ms: {type: number, description: "Of a request: the time until the answer began."}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
  /v1/plugins/{name}/fixture:
    servers: *admin
    get:
      tags: [inspect]
      operationId: pluginFixture
      summary: The newest failure of a plugin, as a fixture for `plugin test`
      description: The status is 404 also if no failure can be repeated. `detail` says why.
      security: [{}, {token: [admin]}]
      parameters:
        - {name: name, in: path, required: true, description: The name of the filter or registry in the configuration., schema: {type: string}}
        - {name: service, in: query, description: Only a failure for this service., schema: {type: string}}
      responses:
        "200":
          description: The failure and its fixture.
          headers: *json_headers
          content:
            application/json:
              schema:
                type: object
                required: [failure, yaml]
                additionalProperties: false
                properties:
                  failure: {$ref: "#/components/schemas/PluginFailure"}
                  yaml: {type: string, description: "The file, with placeholders for secrets."}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
  /v1/plugins/{name}/reload:
    servers: *admin
    post:
      tags: [change]
      operationId: reloadPlugin
      summary: Load the module that is now at a plugin's path
      description: The node validates, compiles and starts the new module beside the old one, and tries it on names that it holds. If that succeeds, new calls use the new module. Otherwise nothing changes.
      security: [{}, {token: [admin]}]
      parameters:
        - {name: name, in: path, required: true, description: The name of the filter or registry in the configuration., schema: {type: string}}
        - *force
      requestBody:
        required: false
        content:
          application/json:
            schema: {type: object, additionalProperties: false}
      responses:
        "200":
          description: The new module runs.
          headers: *json_headers
          content:
            application/json:
              schema:
                type: object
                required: [reloaded]
                additionalProperties: false
                properties: {reloaded: {type: string}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
        "422": {$ref: "#/components/responses/BadConfig"}
  /v1/plugins/{name}/upload:
    servers: *admin
    post:
      tags: [change]
      operationId: uploadPlugin
      summary: Send a piece of a module for a deploy
      description: Each piece must fit `http.limits.body`, and a module has at most 16 MiB. The node keeps the last four modules for 15 minutes.
      security: [{}, {token: [admin]}]
      parameters:
        - &managed_name {name: name, in: path, required: true, description: The name of a filter or registry that is managed., schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [sha256, bytes]
              additionalProperties: false
              properties:
                sha256: {type: string, description: The hash of the whole module.}
                offset: {type: integer, description: Where the piece belongs. 0 begins anew.}
                bytes: {type: string, description: The piece in base64.}
      responses:
        "200":
          description: The node has the piece.
          headers: *json_headers
          content:
            application/json:
              schema:
                type: object
                required: [offset]
                additionalProperties: false
                properties: {offset: {type: integer, description: The offset of the next piece.}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
  /v1/plugins/{name}/deploy:
    servers: *admin
    post:
      tags: [change]
      operationId: deployPlugin
      summary: Roll an uploaded module out to all members
      description: The members stage and try the version. Then they switch one by one, and go back if answers are lost or failures rise.
      security: [{}, {token: [admin]}]
      parameters: [*managed_name]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [sha256]
              additionalProperties: false
              properties:
                sha256: {type: string, description: The hash of the module.}
                manifest: {type: [string, "null"], description: "The manifest in base64, unless it is in the module."}
                signature: {type: [string, "null"], description: The signature file in base64.}
                dry_run: {type: boolean, description: End after the trials.}
                force: {type: boolean, description: Switch although a trial refuses the version.}
                max_loss: {type: string, description: "The share of answers or instances that the version may lose in a trial, as in 10%. Without it, the limit is 25%, and a filter may drop instances."}
                after: {type: string, description: "The id of this node's last dry run, whose trials then count."}
                observe: {type: string, description: "How long the first node is observed: by default 1m, at most 1h. With 0s, failures undo nothing."}
      responses:
        "202":
          description: The rollout has begun. `GET /v1/plugins/{name}/rollout` says how far it has come.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Rollout"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
        "422": {$ref: "#/components/responses/BadConfig"}
  /v1/plugins/{name}/rollback:
    servers: *admin
    post:
      tags: [change]
      operationId: rollBackPlugin
      summary: Return all members to the version before
      description: While a rollout of the plugin runs, a plain rollback undoes that one instead, and answers with its last report.
      security: [{}, {token: [admin]}]
      parameters: [*managed_name]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                dry_run: {type: boolean, description: Only try the version.}
                to_file: {type: boolean, description: Return to the module that each member's configuration names.}
      responses:
        "202":
          description: The rollout has begun. `GET /v1/plugins/{name}/rollout` says how far it has come.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Rollout"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
        "422": {$ref: "#/components/responses/BadConfig"}
  /v1/plugins/{name}/rollout:
    servers: *admin
    get:
      tags: [inspect]
      operationId: pluginRollout
      summary: The last rollout of a plugin that this node has coordinated since its start
      security: [{}, {token: [admin]}]
      parameters: [*managed_name]
      responses:
        "200":
          description: Its report.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Rollout"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
  /v1/plugin-versions:
    servers: *admin
    get:
      tags: [inspect]
      operationId: pluginVersions
      summary: Which version of each plugin each member runs
      security: *read_security
      responses:
        "200":
          description: A row for each member and plugin. A member that does not answer has one row, with an error.
          headers: *json_headers
          content:
            application/json:
              schema:
                type: object
                required: [versions]
                additionalProperties: false
                properties:
                  versions:
                    type: array
                    items:
                      type: object
                      required: [node]
                      additionalProperties: false
                      properties:
                        node: {type: string}
                        plugin: {type: string}
                        runs: {type: string}
                        from: {type: string, enum: [file, deploy, rollout], description: With rollout the version is not confirmed yet.}
                        sequence: {type: integer, description: Of the last confirmed rollout that the member knows.}
                        error: {type: string, description: "Why the member does not run the wanted version, or did not answer."}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/entries:
    servers: *admin
    get:
      tags: [inspect]
      operationId: entries
      summary: What is cached, by name and then registry
      description: For a mirror, `prefix` is the beginning of a URL, with or without its first slash.
      security: *read_security
      parameters:
        - name: registry
          in: query
          description: Only entries of this registry.
          schema: {type: string}
          example: consul
        - *prefix
        - name: url
          in: query
          description: In place of `prefix`, the responses that an invalidation of this URL covers.
          schema: {type: string}
        - name: state
          in: query
          description: Only entries in this state.
          schema: {type: string, enum: [fresh, stale, negative]}
        - name: explain
          in: query
          description: Each entry in memory comes with an account of why it is fresh or stale.
          schema: {type: boolean}
        - *limit
        - *cursor
        - *accept_encoding
      responses:
        "200":
          description: One page.
          headers:
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
            Vary: {$ref: "#/components/headers/Vary"}
            Content-Encoding: {$ref: "#/components/headers/Content-Encoding"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Entries"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/entries/search:
    servers: *admin
    get:
      tags: [inspect]
      operationId: searchEntries
      summary: Search, sort and count the entries in memory
      description: >-
        A search passes over all of memory at a low priority, for 5 s at most. One runs at a time, and another one that has waited for 5 s gets
        429. If the node has filters, only a token with the scope `admin` learns of health, instances and tags.
      security: *read_security
      parameters:
        - name: q
          in: query
          description: Up to 8 words. Each must be a part of the name, of the URL or of a tag, in any case.
          schema: {type: string}
          example: web
        - name: registry
          in: query
          description: Only entries of this registry.
          schema: {type: string}
          example: consul
        - name: state
          in: query
          description: Only entries in this state.
          schema: {type: string, enum: [fresh, stale, negative]}
        - name: health
          in: query
          description: Only records whose summary has this health. With `critical` no instance is healthy, and with `warning` some are.
          schema: {type: string, enum: [critical, warning, passing, unknown, empty]}
        - name: sort
          in: query
          description: The order; `-` reverses it. States and healths begin with the worst. Equal entries are sorted by name.
          schema:
            type: string
            enum: [name, registry, state, health, instances, age, hits, bytes, -name, -registry, -state, -health, -instances, -age, -hits, -bytes]
            default: name
        - name: offset
          in: query
          description: How many entries come before the page.
          schema: {type: integer, minimum: 0, maximum: 10000, default: 0}
        - *limit
      responses:
        "200":
          description: One page.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/FoundEntries"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/history:
    servers: *admin
    get:
      tags: [inspect]
      operationId: history
      summary: The requests of the last hour, in steps of ten seconds
      security: *read_security
      responses:
        "200":
          description: All steps since the node started, at most 360.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/busiest:
    servers: *admin
    get:
      tags: [inspect]
      operationId: busiest
      summary: The clients and the keys with the most reads in the last hour
      security: *read_security
      parameters:
        - name: registry
          in: query
          description: Only reads of this registry or mirror.
          schema: {type: string}
          example: consul
        - name: limit
          in: query
          description: How many clients, and how many keys.
          schema: {type: integer, minimum: 1, maximum: 1000, default: 10}
          example: 20
      responses:
        "200":
          description: The busiest come first.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Busiest"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /v1/readers:
    servers: *admin
    get:
      tags: [inspect]
      operationId: readers
      summary: Who reads a service, or what a client reads
      description: >-
        The node counts lookups for as long as the request says, and then answers. It needs `service`, `address` or
        `token`. If there are several, a reader must fit all of them. Clients of the admin port are not counted. A near cache
        shows only its watch while it reads from its own memory.
      security: *read_security
      parameters:
        - name: service
          in: query
          description: Only readers of this service.
          schema: {type: string}
          example: web
        - name: registry
          in: query
          description: Only what is read of this registry, or of any.
          schema: {type: string}
          example: consul
        - name: address
          in: query
          description: Only the client with this IP address.
          schema: {type: string}
          example: 10.0.0.7
        - name: token
          in: query
          description: Only clients with the token of this name.
          schema: {type: string}
          example: checkout
        - name: for
          in: query
          description: How long lookups are counted, from 10ms to 10s.
          schema: {type: string, default: 2s}
          example: 5s
      responses:
        "200":
          description: The most active readers first, at most 1000.
          headers: *json_headers
          content: {application/json: {schema: {$ref: "#/components/schemas/Readers"}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
  /:
    servers: *admin
    get: &to_dashboard
      tags: [inspect]
      summary: Leads to the dashboard
      security: []
      responses:
        "302":
          description: The dashboard is at `/ui/`.
          headers: {Location: {required: true, schema: {type: string}}}
        "400": {$ref: "#/components/responses/BadRequest"}
  /ui:
    servers: *admin
    get: *to_dashboard
  /ui/:
    servers: *admin
    get:
      tags: [inspect]
      operationId: dashboard
      summary: The dashboard, a page for browsers
      security: []
      parameters:
        - {$ref: "#/components/parameters/if_none_match"}
        - {$ref: "#/components/parameters/accept_encoding"}
      responses:
        "200": {$ref: "#/components/responses/Dashboard"}
        "304": {$ref: "#/components/responses/DashboardUnchanged"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /ui/{file}:
    servers: *admin
    get:
      tags: [inspect]
      operationId: dashboardFile
      summary: A file that the dashboard needs
      security: []
      parameters:
        - {name: file, in: path, required: true, schema: {type: string}, example: app.js}
        - {$ref: "#/components/parameters/if_none_match"}
        - {$ref: "#/components/parameters/accept_encoding"}
      responses:
        "200": {$ref: "#/components/responses/Dashboard"}
        "304": {$ref: "#/components/responses/DashboardUnchanged"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
  /metrics:
    servers: *admin
    get:
      tags: [inspect]
      operationId: metrics
      summary: Metrics for Prometheus
      security: [{}, {token: [metrics]}]
      parameters:
        - {name: Accept, in: header, description: "If it has `application/openmetrics-text` and lookups are traced, the metrics come with exemplars.", schema: {type: string}}
        - *accept_encoding
      responses:
        "200":
          description: The text format 0.0.4. If lookups are traced, clients that ask for OpenMetrics get that.
          headers:
            Vary: {$ref: "#/components/headers/Vary"}
            Content-Encoding: {$ref: "#/components/headers/Content-Encoding"}
          content: {text/plain: {schema: {type: string}}, application/openmetrics-text: {schema: {type: string}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /debug/pprof/:
    servers: *admin
    get:
      tags: [inspect]
      operationId: pprofIndex
      summary: The profiles that can be taken
      security: &admin_security [{}, {token: [admin]}]
      responses:
        "200":
          description: One path a line.
          content: {text/plain: {schema: {type: string}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
  /debug/pprof/{profile}:
    servers: *admin
    get:
      tags: [inspect]
      operationId: pprof
      summary: A profile of the process
      security: *admin_security
      parameters:
        - name: profile
          in: path
          required: true
          schema: {type: string, enum: [profile, trace, allocs, block, goroutine, heap, mutex, threadcreate]}
          example: heap
        - name: seconds
          in: query
          description: How long to record. For `profile` (30 by default), `trace` (1), `block` and `mutex`.
          schema: {type: integer, minimum: 1, maximum: 120}
        - name: debug
          in: query
          description: 1 and 2 give text. Not for `profile` and `trace`.
          schema: {type: integer, enum: [0, 1, 2]}
        - name: gc
          in: query
          description: 1 collects garbage first. For `allocs` and `heap`.
          schema: {type: integer, enum: [0, 1]}
      responses:
        "200":
          description: For `go tool pprof`, or `go tool trace`.
          content:
            application/octet-stream: {schema: {type: string}}
            text/plain: {schema: {type: string}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/RateLimited"}
  /v1/health/service/{service}:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulHealth
      summary: List the instances of a service with their node and their checks
      description: "As a Consul agent answers. Unknown parameters are ignored, and so are `stale` and `cached`. `near` and `merge-central-config` need `consul.proxy`."
      parameters:
        - {name: service, in: path, required: true, schema: {type: string}}
        - &consul_index {name: index, in: query, description: "The `X-Consul-Index` of the last answer. The answer comes when there is another one, or after `wait`.", schema: {type: integer, minimum: 0}}
        - &consul_wait {name: wait, in: query, description: "Such as `10s`; 5 minutes by default, at most 10.", schema: {type: string}}
        - {name: passing, in: query, description: Only instances that pass all checks., schema: {type: string}}
        - &consul_tag {name: tag, in: query, description: "Only instances with this tag. If repeated, with all of them.", schema: {type: string}}
        - &consul_filter {name: filter, in: query, description: "An expression in Consul's language over the fields of the answer. Its patterns may compile to 1024 steps. A filter that takes longer than `http.timeout` is refused.", schema: {type: string, maxLength: 4096}}
        - &consul_meta {name: node-meta, in: query, description: "`key:value` in the metadata of the node. May be repeated.", schema: {type: string}}
        - &consul_max_stale {name: max_stale, in: query, description: "Such as `5s`. A stale answer that is older gets status 500, unless it is frozen or the request has `cached`.", schema: {type: string}}
        - &consul_dc {name: dc, in: query, description: "The node's datacenter, or one that a registry covers. With `consul.proxy`, Consul answers for others.", schema: {type: string}}
      responses:
        "200":
          description: As Consul answers.
          headers: &consul_one
            <<: &consul_many
              <<: &consul_headers
                X-Consul-Index: {schema: {type: integer, minimum: 1}}
                X-Consul-Lastcontact: {description: The age of a stale answer in milliseconds; 0 for a fresh one., schema: {type: integer, minimum: 0}}
                X-Consul-Knownleader: {schema: {type: string, enum: ["true"]}}
                X-Consul-Effective-Consistency: {schema: {type: string, enum: [stale]}}
                X-Cache: {schema: {type: string, enum: [HIT]}}
                Cache-Control: {$ref: "#/components/headers/Cache-Control"}
                ETag: {$ref: "#/components/headers/ETag"}
                X-Content-Type-Options: {schema: {type: string, enum: [nosniff]}}
              Age: {$ref: "#/components/headers/Age"}
              Cache-Status: {$ref: "#/components/headers/Cache-Status"}
            Edgecache-Index: {$ref: "#/components/headers/Edgecache-Index"}
          content: {application/json: {schema: {type: array, items: {type: object}}}}
        "400": &consul_failed
          description: What is wrong, as text.
          content: {text/plain: {schema: {type: string}}}
        "500": *consul_failed
  /v1/health/checks/{service}:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulChecks
      summary: List the checks of a service
      parameters:
        - {name: service, in: path, required: true, schema: {type: string}}
        - *consul_index
        - *consul_wait
        - *consul_filter
        - *consul_meta
        - *consul_max_stale
        - *consul_dc
      responses:
        "200": {description: As Consul answers., headers: *consul_one, content: {application/json: {schema: {type: array, items: {type: object}}}}}
        "400": *consul_failed
        "500": *consul_failed
  /v1/health/state/{state}:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulState
      summary: List the checks that are in a state, which is `any`, `passing`, `warning` or `critical`
      parameters:
        - {name: state, in: path, required: true, schema: {type: string}}
        - *consul_index
        - *consul_wait
        - *consul_filter
        - *consul_meta
        - *consul_max_stale
        - *consul_dc
      responses:
        "200": {description: As Consul answers., headers: *consul_many, content: {application/json: {schema: {type: array, items: {type: object}}}}}
        "400": *consul_failed
        "500": *consul_failed
  /v1/catalog/service/{service}:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulRows
      summary: List the instances of a service
      parameters:
        - {name: service, in: path, required: true, schema: {type: string}}
        - *consul_index
        - *consul_wait
        - *consul_tag
        - *consul_filter
        - *consul_meta
        - *consul_max_stale
        - *consul_dc
      responses:
        "200": {description: As Consul answers., headers: *consul_one, content: {application/json: {schema: {type: array, items: {type: object}}}}}
        "400": *consul_failed
        "500": *consul_failed
  /v1/catalog/services:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulServices
      summary: List all services with their tags
      parameters:
        - *consul_index
        - *consul_wait
        - *consul_filter
        - *consul_meta
        - *consul_max_stale
        - *consul_dc
      responses:
        "200": {description: As Consul answers., headers: *consul_many, content: {application/json: {schema: {type: object}}}}
        "400": *consul_failed
        "500": *consul_failed
  /v1/catalog/nodes:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulNodes
      summary: List the nodes on which instances run or, with consul.proxy, all that Consul knows
      parameters:
        - *consul_index
        - *consul_wait
        - *consul_filter
        - *consul_meta
        - *consul_max_stale
        - *consul_dc
      responses:
        "200": {description: As Consul answers., headers: *consul_many, content: {application/json: {schema: {type: array, items: {type: object}}}}}
        "400": *consul_failed
        "500": *consul_failed
  /v1/catalog/node/{node}:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulNode
      summary: List the instances on a node
      parameters:
        - {name: node, in: path, required: true, schema: {type: string}}
        - *consul_index
        - *consul_wait
        - *consul_filter
        - *consul_max_stale
        - *consul_dc
      responses:
        "200": {description: "As Consul answers: `null` if there is no such node.", headers: *consul_many, content: {application/json: {schema: {}}}}
        "400": *consul_failed
        "500": *consul_failed
  /v1/catalog/datacenters:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulDatacenters
      summary: Name the datacenters that the node answers for or, with consul.proxy, all that Consul knows
      responses:
        "200": {description: As Consul answers., headers: *consul_headers, content: {application/json: {schema: {type: array, items: {type: string}}}}}
  /v1/agent/self:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulSelf
      summary: Describe this node or, with consul.proxy, the agent behind it
      responses:
        "200": {description: As Consul answers., headers: *consul_headers, content: {application/json: {schema: {type: object}}}}
        "500": *consul_failed
  /v1/agent/host:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulHost
      summary: Describe the machine
      responses:
        "200": {description: As Consul answers., headers: *consul_headers, content: {application/json: {schema: {type: object}}}}
  /v1/status/leader:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulLeader
      summary: Say that there is a leader
      responses:
        "200": {description: As Consul answers., headers: *consul_headers, content: {application/json: {schema: {type: string}}}}
  /v1/status/peers:
    x-face: consul
    get:
      tags: [consul]
      operationId: consulPeers
      summary: Say that there are servers
      responses:
        "200": {description: As Consul answers., headers: *consul_headers, content: {application/json: {schema: {type: array, items: {type: string}}}}}
  /sd/prometheus:
    x-face: prometheus
    get:
      tags: [prometheus]
      operationId: prometheusTargets
      summary: List instances of services as targets, for Prometheus' `http_sd_configs`
      description: An unknown parameter is ignored.
      parameters:
        - {name: service, in: query, description: "Only this service. May be repeated.", schema: {type: string}}
        - {name: prefix, in: query, description: Only services whose names begin so., schema: {type: string}}
        - {name: registry, in: query, description: Only services of this registry., schema: {type: string}}
        - {name: tag, in: query, description: "Only instances with this tag. If repeated, with all of them.", schema: {type: string}}
        - {name: zone, in: query, description: Only instances in this zone., schema: {type: string}}
        - {name: port, in: query, description: "Only instances with an endpoint of this name, which becomes the target.", schema: {type: string}}
        - {name: health, in: query, description: The worst health of an instance., schema: {type: string, enum: [passing, warning, any], default: any}}
      responses:
        "200":
          description: All targets, each in a group of its own.
          headers:
            Age: {$ref: "#/components/headers/Age"}
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
            ETag: {$ref: "#/components/headers/ETag"}
            X-Content-Type-Options: {schema: {type: string, enum: [nosniff]}}
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  required: [targets, labels]
                  additionalProperties: false
                  properties:
                    targets: {type: array, items: {type: string}}
                    labels: {type: object, additionalProperties: {type: string}}
        "400":
          description: What is wrong is in `detail`.
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/FaceProblem"}}}
        "503":
          description: The node cannot say at the moment what all targets are. Prometheus keeps those that it has.
          headers:
            Retry-After: {$ref: "#/components/headers/Retry-After"}
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/FaceProblem"}}}
  /v0.1/servers:
    x-face: mcp
    get:
      tags: [mcp]
      operationId: mcpServers
      summary: List the versions of MCP servers, in the order of their names and then of the texts of the versions
      description: An unknown parameter is ignored. So is an empty one.
      parameters:
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100, default: 30}}
        - {name: cursor, in: query, description: The `nextCursor` of the page before. It keeps the search., schema: {type: string}}
        - {name: search, in: query, description: "A part of the name, in upper or lower case.", schema: {type: string, minLength: 3}}
        - {name: version, in: query, description: "`latest`, or the version.", schema: {type: string}}
        - {name: updated_since, in: query, description: "Only versions that have changed since then, also deleted ones, and those without a time of change.", schema: {type: string, format: date-time}}
        - &include_deleted {name: include_deleted, in: query, description: "Without it, only a list with `updated_since` has deleted versions.", schema: {type: boolean}}
      responses:
        "200": &mcp_list
          description: One page. The last page has no cursor.
          headers: &mcp_headers
            Age: {$ref: "#/components/headers/Age"}
            Cache-Status: {$ref: "#/components/headers/Cache-Status"}
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
            ETag: {$ref: "#/components/headers/ETag"}
            X-Content-Type-Options: &nosniff {schema: {type: string, enum: [nosniff]}}
            Vary: {$ref: "#/components/headers/Vary"}
            Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
            Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
          content:
            application/json:
              schema:
                type: object
                required: [servers, metadata]
                additionalProperties: false
                properties:
                  servers: {type: array, items: {$ref: "#/components/schemas/McpEntry"}}
                  metadata:
                    type: object
                    required: [count]
                    additionalProperties: false
                    properties: {count: {type: integer, minimum: 0}, nextCursor: {type: string}}
        "400": &mcp_failed
          description: "What is wrong is in `detail`. After 404 and 503 with `Retry-After`, the node may have the server later."
          headers:
            Vary: {$ref: "#/components/headers/Vary"}
            Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
            Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
          content: &face_problem {application/problem+json: {schema: {$ref: "#/components/schemas/FaceProblem"}}}
        "422": *mcp_failed
        "503": &mcp_later
          description: The node holds no MCP server yet.
          headers:
            Retry-After: {$ref: "#/components/headers/Retry-After"}
            Vary: {$ref: "#/components/headers/Vary"}
            Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
            Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
          content: *face_problem
  /v0.1/servers/{serverName}/versions:
    x-face: mcp
    get:
      tags: [mcp]
      operationId: mcpVersions
      summary: List all versions of an MCP server, the newest first
      parameters:
        - &serverName {name: serverName, in: path, required: true, description: The slash of a name may be written as %2F., schema: {type: string}}
        - *include_deleted
      responses:
        "200":
          <<: *mcp_list
          description: All versions on one page.
          headers:
            <<: *mcp_headers
            Edgecache-Index: {$ref: "#/components/headers/Edgecache-Index"}
        "404": *mcp_failed
        "422": *mcp_failed
        "503": *mcp_later
  /v0.1/servers/{serverName}/versions/{version}:
    x-face: mcp
    get:
      tags: [mcp]
      operationId: mcpVersion
      summary: Get one version of an MCP server
      parameters:
        - *serverName
        - {name: version, in: path, required: true, description: "`latest`, or the version.", schema: {type: string}}
        - *include_deleted
      responses:
        "200":
          description: The registry's own entry, byte for byte. A stale one says so in its `_meta`.
          headers:
            <<: *mcp_headers
            Edgecache-Index: {$ref: "#/components/headers/Edgecache-Index"}
            Edgecache-Registry: {$ref: "#/components/headers/Edgecache-Registry"}
          content: {application/json: {schema: {$ref: "#/components/schemas/McpEntry"}}}
        "404": *mcp_failed
        "422": *mcp_failed
        "503": *mcp_later
  /v0.1/health:
    x-face: mcp
    get:
      tags: [mcp]
      operationId: mcpHealth
      summary: Say that the node serves this API
      responses:
        "200": &mcp_constant
          description: The same answer every time.
          headers: &face_headers
            Cache-Control: {$ref: "#/components/headers/Cache-Control"}
            ETag: {$ref: "#/components/headers/ETag"}
            X-Content-Type-Options: *nosniff
            Vary: {$ref: "#/components/headers/Vary"}
            Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
            Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
          content: {application/json: {schema: {type: object}}}
  /v0.1/ping:
    x-face: mcp
    get:
      tags: [mcp]
      operationId: mcpPing
      summary: Say that the node serves this API
      responses: {"200": *mcp_constant}
  /v0.1/version:
    x-face: mcp
    get:
      tags: [mcp]
      operationId: mcpVersionOfNode
      summary: Say which version of edgecache the node runs
      responses: {"200": *mcp_constant}

  /a2a/{name}/.well-known/agent-card.json:
    x-face: a2a
    get:
      tags: [a2a]
      operationId: agentCard
      summary: Get the card of an A2A agent
      parameters: &card_parameters
        - {name: name, in: path, required: true, description: "A slash in a name is written as %2F.", schema: {type: string}}
        - {name: Accept, in: header, description: "If it has `application/a2a-agent-card+json`, the card comes with this media type.", schema: {type: string}}
        - {name: A2A-Version, in: header, description: "Chooses the card of an agent that has one for 0.3 and one for 1.0.", schema: {type: string, default: "0.3"}}
        - {name: If-None-Match, in: header, schema: {type: string}}
      responses: &card_responses
        "200": {$ref: "#/components/responses/AgentCard"}
        "304": {$ref: "#/components/responses/AgentCardUnchanged"}
        "404": {$ref: "#/components/responses/NoSuchCard"}
        "502": {$ref: "#/components/responses/CardFailed"}
  /a2a/{name}/.well-known/agent.json:
    x-face: a2a
    get:
      tags: [a2a]
      operationId: agentCardOld
      summary: Get the card of an A2A agent at the path of the versions before 0.3
      parameters: *card_parameters
      responses: *card_responses

  /.well-known/ai-catalog.json:
    x-face: catalog
    get:
      tags: [catalog]
      operationId: aiCatalog
      summary: List all agents and MCP servers as an AI Catalog
      parameters: &catalogue_parameters
        - {name: kind, in: query, description: "With `part` and `of`: a part of a long list. Follow the URLs in the catalogue.", schema: {type: string, enum: [agent, mcp]}}
        - {name: part, in: query, schema: {type: integer, minimum: 0}}
        - {name: of, in: query, schema: {type: integer, minimum: 1}}
      responses: &catalogue_responses
        "200": {$ref: "#/components/responses/Catalogue"}
        "400": {$ref: "#/components/responses/NoSuchPart"}
        "503": {$ref: "#/components/responses/NoNames"}
  /.well-known/ard.json:
    x-face: catalog
    get:
      tags: [catalog]
      operationId: ardManifest
      summary: List all agents and MCP servers as a manifest of Agentic Resource Discovery, with descriptions
      parameters: *catalogue_parameters
      responses: *catalogue_responses
  /mcp:
    x-face: mcp-server
    post:
      tags: [mcp-server]
      operationId: mcpServer
      summary: Send one message of the Model Context Protocol, over streamable HTTP without sessions
      description: The tools are `find_tool`, `find_agent`, `describe_server` and `lookup_service`. `tools/list` gives their schemas.
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object}
            example: {jsonrpc: "2.0", id: 1, method: tools/call, params: {name: find_tool, arguments: {query: weather}}}
      responses:
        "200":
          description: The JSON-RPC response. The result of a tool that has failed has `isError`.
          content:
            application/json:
              schema: {type: object}
        "202": {description: The message was a notification.}
        "400": {description: The body is not one JSON-RPC message of a supported version.}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/MediaType"}
  /mcp/{name}/server-card:
    x-face: catalog
    get:
      tags: [catalog]
      operationId: serverCard
      summary: Get the server card of an MCP server, which says how to connect to it
      parameters:
        - {name: name, in: path, required: true, description: "A slash in a name is written as %2F.", schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/ServerCard"}
        "404": {$ref: "#/components/responses/NoSuchCard"}
        "502": {$ref: "#/components/responses/CardFailed"}

components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: |
        Needed if the port has tokens. The scopes are `read`, `write`, `metrics`, `invalidate` (also for refreshes; a token may limit
        it to some registries, and its rules limit it to some names) and `admin`, which allows everything. One of the scopes listed at a route is enough.

  parameters:
    name:
      name: name
      in: path
      required: true
      description: |
        1 to 512 bytes of UTF-8 without control characters and without empty, `.` or `..` segments. It is the rest of
        the path: `a/b` and `a%2Fb` are one name, and `+` is a plus. The key of a value in Redis may have any bytes,
        and up to 4096.
      schema: {type: string, minLength: 1, maxLength: 4096}
      example: web
    registry:
      name: registry
      in: path
      required: true
      schema: {type: string, pattern: "^[a-z0-9.-]{1,63}$"}
      example: consul
    health:
      name: health
      in: query
      description: |
        The worst health kept. `passing` keeps `unknown` too; `draining`, `critical` and `maintenance` come with `any`.
        Without it, a view that has instances takes `passing`.
      schema: {type: string, enum: [passing, warning, any]}
    tag:
      name: tag
      in: query
      description: Only instances with this tag. If it is repeated, only instances with all of the tags.
      schema: {type: array, items: {type: string}}
      example: [v1]
    version:
      name: version
      in: query
      description: Only instances of this version. `latest` is the version that the registry labels so.
      schema: {type: string}
      example: 1.4.2
    zone:
      name: zone
      in: query
      description: Only instances in this zone.
      schema: {type: string}
      example: eu-1a
    port:
      name: port
      in: query
      description: Only instances that have an endpoint of this name, which becomes their main endpoint.
      schema: {type: string}
      example: grpc
    filter:
      name: filter
      in: query
      description: |
        An expression over an instance's fields with `==`, `!=`, `in`, `contains`, `matches`, `is empty`, `and`, `or`,
        `not`; at most 1 KiB. Texts stand in double quotes, with `\"` and `\\` as in JSON, or in backquotes. A pattern may
        compile to 1024 steps. A filter that takes longer than `http.timeout` is refused.
      schema: {type: string, maxLength: 1024}
      example: metadata.canary == "true" and zone != "eu-1b"
    view:
      name: view
      in: query
      description: |
        `document` is the registry's own bytes, `addresses` is one `host:port`, `[v6]:port` or `unix:/path` a line.
        `document` cannot be combined with `health`, `tag`, `zone`, `port` and `filter`; `version` selects a published version.
        A document that a browser could run comes as plain text.
      schema: {type: string, enum: [record, document, addresses], default: record}
    kind:
      name: kind
      in: query
      description: Only registries of this kind.
      schema: {$ref: "#/components/schemas/Kind"}
    max_age:
      name: max_age
      in: query
      description: The greatest age of the answer. If the node holds nothing as young, it asks the registry.
      schema: {type: string}
      example: 10s
    index:
      name: index
      in: query
      description: The index of the client's last answer. The request blocks while that index is the current one.
      schema: {type: integer, minimum: 0}
      example: 890211220766725
    wait:
      name: wait
      in: query
      description: How long a request with `index` blocks, at most `http.limits.wait`. Without `wait`, that is 30s or that limit, whichever is less.
      schema: {type: string}
      example: 30s
    prefix:
      name: prefix
      in: query
      description: Only names that begin with this text.
      schema: {type: string}
      example: team-a/
    search:
      name: search
      in: query
      description: Words that a tool must have in its name, title or description, in upper or lower case.
      schema: {type: string, minLength: 1}
      example: weather
    q:
      name: q
      in: query
      required: true
      description: A name, some words or a sentence.
      schema: {type: string, minLength: 1}
      example: Will it rain tomorrow?
    hits:
      name: limit
      in: query
      description: The most rows in the answer.
      schema: {type: integer, minimum: 1, maximum: 1000, default: 10}
      example: 5
    server:
      name: server
      in: query
      description: A pattern of names of MCP servers. `*` stands for any characters.
      schema: {type: string, minLength: 1}
      example: io.github.x/*
    limit:
      name: limit
      in: query
      description: The greatest number of rows.
      schema: {type: integer, minimum: 1, maximum: 1000, default: 100}
    cursor:
      name: cursor
      in: query
      description: The `cursor` from the previous page.
      schema: {type: string}
    cache_control:
      name: Cache-Control
      in: header
      description: "`max-age=n` works as `max_age`, and `no-cache` as `max_age=0s`. Beside `max_age`, the lower age counts. With `only-if-cached`, the node asks no registry. On the admin port, `edgecache-inspect` also keeps the lookup from counting as a use."
      schema: {type: string}
      example: no-cache
    if_none_match:
      name: If-None-Match
      in: header
      description: Entity tags the client has; 304 if the current one is among them.
      schema: {type: string}
    accept_encoding:
      name: Accept-Encoding
      in: header
      description: With `gzip`, bodies from 4 KiB on are compressed.
      schema: {type: string}
      example: gzip
    client_zone:
      name: Edgecache-Zone
      in: header
      description: The client's zone, for filters.
      schema: {type: string}
      example: eu-1a
    origin:
      name: Origin
      in: header
      description: Sent by browsers. Origins in `http.cors` may read the answer; on the data port only.
      schema: {type: string}

  headers:
    Cache-Status:
      required: true
      description: >-
        How the answer came about (RFC 9211). `hit`: it was cached. `fwd` says why a registry was asked: `miss` if nothing was
        cached or a "no such service" had expired, `stale` if the cached answer was not fresh, `request` if it was older than the
        request allows. After `fwd=miss`, the answer and its `Age` may be the cached ones of a later registry. `fwd-status` is what
        the registry said, such as 200, 304 (unchanged) or 404. `stored`: the answer is cached for the next lookup. `collapsed`:
        several lookups shared one call. `ttl`: seconds until the answer is stale. docs/reference/freshness.md lists the values of
        `detail`.
      schema: {type: string}
      example: edgecache; hit; ttl=-40; detail=stale-if-error
    Age:
      required: true
      description: Seconds since the registry last confirmed the answer.
      schema: {type: integer}
    ETag:
      required: true
      description: |
        Names the content of the answer, but not its age. It is the same on all nodes. Records and lists have weak tags,
        documents and addresses strong ones.
      schema: {type: string}
    Edgecache-Index:
      required: true
      description: The value for `index`. It changes with the content, and rises on one node, except after a crash.
      schema: {type: integer}
    Edgecache-Registry:
      required: true
      description: The registry that answered.
      schema: {type: string}
    Edgecache-Filter:
      description: "What each filter did. `applied`: it selected the instances. `min_keep`: its selection was ignored, because it left too few instances. `skipped`: it failed. If a filter was skipped, `/v1/tools` and the routes of all other protocols also send this header, with only those filters."
      schema: {type: string}
      example: zone=applied, canary=skipped
    Cache-Control:
      required: true
      description: "`no-cache`, or `max-age` if `http.max_age` is set; `no-store` if the registry says so; `private` if a filter read the client's address."
      schema: {type: string}
    Vary:
      description: The request headers that the answer depends on.
      schema: {type: string}
    Content-Encoding:
      description: gzip, if the client takes it and the body is large.
      schema: {type: string, enum: [gzip]}
    Access-Control-Allow-Origin:
      description: For origins in `http.cors`. While that is empty, for the origins of editors in the protocols mcp, a2a and catalog.
      schema: {type: string}
    Access-Control-Expose-Headers:
      description: The headers that pages of these origins may read.
      schema: {type: string}
    Retry-After:
      description: Seconds until it is worth asking again.
      schema: {type: integer}

  responses:
    Dashboard:
      description: The file. It needs no token, but what the page asks the node for does.
      headers:
        Cache-Control: {$ref: "#/components/headers/Cache-Control"}
        Content-Security-Policy: {required: true, description: "The page runs only its own scripts, speaks only to this node, and cannot be shown inside of another page.", schema: {type: string}}
        Cross-Origin-Opener-Policy: {schema: {type: string}}
        Cross-Origin-Resource-Policy: {schema: {type: string}}
        ETag: {required: true, schema: {type: string}}
        Referrer-Policy: {schema: {type: string}}
        Vary: {$ref: "#/components/headers/Vary"}
        X-Content-Type-Options: {schema: {type: string}}
        X-Frame-Options: {schema: {type: string}}
        Content-Encoding: {$ref: "#/components/headers/Content-Encoding"}
      content: {text/html: {schema: {type: string}}, "*/*": {schema: {type: string}}}
    DashboardUnchanged:
      description: The client has this file.
      headers:
        Cache-Control: {$ref: "#/components/headers/Cache-Control"}
        Content-Security-Policy: {required: true, schema: {type: string}}
        Cross-Origin-Opener-Policy: {schema: {type: string}}
        Cross-Origin-Resource-Policy: {schema: {type: string}}
        ETag: {required: true, schema: {type: string}}
        Referrer-Policy: {schema: {type: string}}
        Vary: {$ref: "#/components/headers/Vary"}
        X-Content-Type-Options: {schema: {type: string}}
        X-Frame-Options: {schema: {type: string}}
    AgentCard:
      description: The card as the agent sent it. An unsigned card has absolute URLs, and a replica for this client if several have registered.
      headers: &card_headers
        <<: *face_headers
        Vary: {$ref: "#/components/headers/Vary"}
        Content-Security-Policy: {description: It keeps browsers from running anything in the document., schema: {type: string}}
        Age: {$ref: "#/components/headers/Age"}
        Cache-Status: {$ref: "#/components/headers/Cache-Status"}
        Edgecache-Index: {$ref: "#/components/headers/Edgecache-Index"}
        Edgecache-Registry: {$ref: "#/components/headers/Edgecache-Registry"}
      content:
        application/json: {schema: {type: object}}
        application/a2a-agent-card+json: {schema: {type: object}}
    AgentCardUnchanged:
      description: The client has this card.
      headers:
        <<: *face_headers
        Vary: {$ref: "#/components/headers/Vary"}
        Age: {$ref: "#/components/headers/Age"}
        Cache-Status: {$ref: "#/components/headers/Cache-Status"}
        Edgecache-Index: {$ref: "#/components/headers/Edgecache-Index"}
        Edgecache-Registry: {$ref: "#/components/headers/Edgecache-Registry"}
    ServerCard:
      description: What the registry says of the latest version, without its packages.
      headers: &catalogue_headers
        <<: *face_headers
        Content-Security-Policy: {description: It keeps browsers from running anything in the document., schema: {type: string}}
        Age: {$ref: "#/components/headers/Age"}
        Cache-Status: {$ref: "#/components/headers/Cache-Status"}
        Edgecache-Index: {$ref: "#/components/headers/Edgecache-Index"}
      content: {application/mcp-server-card+json: {schema: {type: object}}}
    NoSuchCard:
      description: There is no such name, or a filter hides it.
      headers: &face_failed_headers
        Vary: {$ref: "#/components/headers/Vary"}
        Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
        Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
      content: *face_problem
    CardFailed:
      description: The registry failed, and the node holds nothing that it may serve.
      headers:
        <<: *face_failed_headers
        Retry-After: {$ref: "#/components/headers/Retry-After"}
      content: *face_problem
    Catalogue:
      description: The catalogue. Agents and servers that cannot be had now are left out.
      headers: *catalogue_headers
      content:
        application/ai-catalog+json:
          schema:
            type: object
            required: [specVersion, entries]
            additionalProperties: false
            properties:
              specVersion: {type: string}
              entries: {type: array, items: {$ref: "#/components/schemas/CatalogEntry"}}
    NoSuchPart:
      description: There is no such part.
      headers: *face_failed_headers
      content: *face_problem
    NoNames:
      description: The node knows no names yet.
      headers: *face_failed_headers
      content: *face_problem
    Answer:
      description: |
        The service. If no instance is selected, the list is empty. A document has the registry's media type, except that
        HTML and everything else that a browser runs comes as plain text.
      headers: &freshness
        X-Content-Type-Options: {description: With a document., schema: {type: string, enum: [nosniff]}}
        Content-Security-Policy: {description: "With a document that is not JSON. It keeps browsers from running anything in the document.", schema: {type: string}}
        Cache-Status: {$ref: "#/components/headers/Cache-Status"}
        Age: {$ref: "#/components/headers/Age"}
        ETag: {$ref: "#/components/headers/ETag"}
        Edgecache-Index: {$ref: "#/components/headers/Edgecache-Index"}
        Edgecache-Registry: {$ref: "#/components/headers/Edgecache-Registry"}
        Edgecache-Filter: {$ref: "#/components/headers/Edgecache-Filter"}
        Cache-Control: {$ref: "#/components/headers/Cache-Control"}
        Vary: {$ref: "#/components/headers/Vary"}
        Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
        Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Service"}
          example:
            age_ms: 412
            stale: false
            name: web
            registry: consul
            kind: service
            revision: "1532"
            index: 890211220766725
            instances:
              - id: web-1
                address: 10.0.0.1
                port: 8080
                health: passing
                weight: 1
                region: eu
                zone: eu-1a
                node: host-7
                version: 1.4.2
                tags: [v1]
                metadata: {canary: "false"}
                endpoints: [{name: http, port: 8080}, {name: grpc, port: 9090, tls: true}]
        text/plain: {schema: {type: string}, example: "10.0.0.1:8080\n[2001:db8::1]:8080\n"}
        "*/*": {schema: {type: string}}
    Value:
      description: The bytes of the value. They have the registry's media type, unless a browser would run that.
      headers: *freshness
      content:
        application/octet-stream: {schema: {type: string, format: binary}}
        "*/*": {schema: {type: string, format: binary}}
    NotModified:
      description: The client has the current content.
      headers: *freshness
    Names:
      description: One row for each name. `registry` is the first registry in the configuration that lists the name.
      headers:
        Cache-Status: {$ref: "#/components/headers/Cache-Status"}
        Age: {$ref: "#/components/headers/Age"}
        ETag: {$ref: "#/components/headers/ETag"}
        Edgecache-Index: {$ref: "#/components/headers/Edgecache-Index"}
        Cache-Control: {$ref: "#/components/headers/Cache-Control"}
        Vary: {$ref: "#/components/headers/Vary"}
        Content-Encoding: {$ref: "#/components/headers/Content-Encoding"}
        Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
        Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Names"}
          example:
            services: [{name: db, registry: consul, kind: service}, {name: web, registry: consul, kind: service}]
            index: 890211220766725
            age_ms: 12
            stale: false
            complete: true
    Tools:
      description: One row for each MCP server, in byte order of the names.
      headers:
        Cache-Status: {$ref: "#/components/headers/Cache-Status"}
        Age: {$ref: "#/components/headers/Age"}
        Edgecache-Index: {$ref: "#/components/headers/Edgecache-Index"}
        Cache-Control: {$ref: "#/components/headers/Cache-Control"}
        Vary: {$ref: "#/components/headers/Vary"}
        Content-Encoding: {$ref: "#/components/headers/Content-Encoding"}
        Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
        Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Tools"}
          example:
            servers:
              - {name: io.github.x/weather, registry: tools, state: fresh, age_ms: 4120, title: Weather, version: 1.2.0, transport: streamable-http, tools: [{name: forecast, description: Tells the weather of tomorrow}]}
            unknown: 0
            complete: true
    FoundTools:
      description: The tools that match, the best first.
      headers: &found_headers
        Cache-Status: {$ref: "#/components/headers/Cache-Status"}
        Age: {$ref: "#/components/headers/Age"}
        Cache-Control: {$ref: "#/components/headers/Cache-Control"}
        Vary: {$ref: "#/components/headers/Vary"}
        Content-Encoding: {$ref: "#/components/headers/Content-Encoding"}
        Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
        Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/FoundTools"}
          example:
            tools:
              - {server: io.github.x/weather, name: forecast, description: Tells the weather of tomorrow, registry: tools, score: 2.3171, age_ms: 4120, stale: false}
            age_ms: 9200
            stale: false
            unknown: 0
            complete: true
    FoundSkills:
      description: The skills that match, the best first.
      headers: *found_headers
      content:
        application/json:
          schema: {$ref: "#/components/schemas/FoundSkills"}
          example:
            skills:
              - {agent: weather, id: forecast, name: Forecast, tags: [rain], registry: agents, score: 1.204, age_ms: 4120, stale: false}
            age_ms: 9200
            stale: false
            unknown: 0
            complete: true
    NamesNotModified:
      description: The client has the current list.
      headers:
        Cache-Status: {$ref: "#/components/headers/Cache-Status"}
        Age: {$ref: "#/components/headers/Age"}
        ETag: {$ref: "#/components/headers/ETag"}
        Edgecache-Index: {$ref: "#/components/headers/Edgecache-Index"}
        Cache-Control: {$ref: "#/components/headers/Cache-Control"}
        Vary: {$ref: "#/components/headers/Vary"}
        Access-Control-Allow-Origin: {$ref: "#/components/headers/Access-Control-Allow-Origin"}
        Access-Control-Expose-Headers: {$ref: "#/components/headers/Access-Control-Expose-Headers"}
    BadRequest:
      description: "`bad-request`: the detail says what was wrong and what would be right."
      content: &problem
        application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}
    Unauthenticated:
      description: "`unauthenticated`: the token is missing or wrong."
      headers:
        WWW-Authenticate: {required: true, description: "Asks for a bearer token, and says what is wrong with the one that came.", schema: {type: string}}
      content: *problem
    Forbidden:
      description: |
        `forbidden`: the token lacks the scope or cannot reach the registry, or may read only some names and this is about
        the whole node, or a web page of another site asks.
      headers:
        WWW-Authenticate: {description: What the token lacks., schema: {type: string}}
      content: *problem
    NotFound:
      description: "`not-found`, `no-such-registry`, or `no-such-route`."
      content: *problem
    LookupForbidden:
      description: "`forbidden`: the token lacks the scope. `denied`: a filter denied the lookup. The filter may choose another status."
      headers: &problem_freshness
        Cache-Status: {description: How the answer came about., schema: {type: string}}
        Age: {description: Seconds since the registries last answered for the name., schema: {type: integer}}
        Edgecache-Index:
          description: The value for `index`, to wait for the name to appear.
          schema: {type: integer}
        Cache-Control: {description: no-cache., schema: {type: string}}
        WWW-Authenticate: {description: What the token lacks., schema: {type: string}}
      content: *problem
    LookupNotFound:
      description: |
        `not-found`: every registry said that it has no such name. `no-document`, `no-such-registry`.
      headers:
        Cache-Status: {description: How the answer came about., schema: {type: string}}
        Age: {description: Seconds since the registries said so., schema: {type: integer}}
        Edgecache-Index: {description: "The value for `index`, to wait for the name to appear.", schema: {type: integer}}
        Edgecache-Registry: {description: The registry whose record has no document., schema: {type: string}}
        Edgecache-Filter: {$ref: "#/components/headers/Edgecache-Filter"}
        Cache-Control: {description: no-cache., schema: {type: string}}
        Vary: {$ref: "#/components/headers/Vary"}
      content: *problem
    TooLarge:
      description: "`too-large`: the body is larger than `http.limits.body`. The connection is closed."
      content: *problem
    PathTooLong:
      description: "`too-large`: the path is too long. The connection is closed."
      content: *problem
    MediaType:
      description: "`media-type`: the body does not say that it is application/json."
      content: *problem
    BadConfig:
      description: "`bad-config`: the detail lists all mistakes. Nothing changed, unless it says that removed access has ended."
      content: *problem
    RateLimited:
      description: "`rate-limited`: too many requests, waiters or profiles."
      headers:
        Retry-After: &required_retry {required: true, description: Seconds until it is worth asking again., schema: {type: integer}}
      content: *problem
    HeadersTooLarge:
      description: "`too-large`: the headers are larger than `http.limits.header`. The connection is closed."
      content: *problem
    RegistryFailed:
      description: "`registry-failed`: the registry failed, or is not asked because it failed too often. The node holds nothing that it may serve."
      headers: &problem_retry
        Cache-Status: {description: How the answer came about., schema: {type: string}}
        Age: {description: Seconds since the registries last answered for the name., schema: {type: integer}}
        Edgecache-Index: {description: The value for `index`., schema: {type: integer}}
        Cache-Control: {description: no-cache., schema: {type: string}}
        Retry-After: {$ref: "#/components/headers/Retry-After"}
      content: *problem
    Unavailable:
      description: |
        `unsynced`: the node may lack invalidations, and `gossip.unsynced` is `refuse`. `filter-failed`: a filter that must
        not be skipped failed. `rate-limited`: the registry's `rate` is used up, and the node holds nothing that it may
        serve.
      headers: *problem_retry
      content: *problem
    NotReady:
      description: "`not-ready`: no list is loaded yet."
      headers:
        Retry-After: *required_retry
      content: *problem
    ReadOnly:
      description: "`read-only`: the registry of the name takes no writes, or no registry of the kind `value` covers the name."
      headers:
        Allow: {required: true, description: GET and HEAD., schema: {type: string}}
      content: *problem
    Precondition:
      description: "`precondition`: the condition does not hold. Nothing was written."
      headers: &written_to
        Edgecache-Registry: {description: The registry that was chosen., schema: {type: string}}
      content: *problem
    ValueTooLarge:
      description: "`too-large`: the value is larger than `http.limits.body`, or than `max_bytes` of the registry."
      headers: *written_to
      content: *problem
    WriteFailed:
      description: "`write-failed`: the registry is down, or has refused the write. Nothing was written."
      headers: *written_to
      content: *problem
    WriteInDoubt:
      description: |
        `write-unknown`: the registry did not answer the write, which may have been made, or may still be.
        `write-unconfirmed`: the write is made, but some nodes have not confirmed its invalidation in time. In both cases
        the name is invalidated.
      headers: *written_to
      content: *problem
    NotDurable:
      description: |
        `not-durable`: this node has applied the invalidation, but its disk is dead or did not confirm the invalidation
        within `timeout`. `no-majority`: this node has applied an invalidation without `wait`, but no majority of the members has
        confirmed it within `timeout`. Repeat the request; that is harmless.
      headers:
        Location: {required: true, description: Where the newest state of the invalidation is., schema: {type: string}}
      content: *problem
    Timeout:
      description: |
        `registry-timeout`: the registry did not answer in time, and the node holds nothing that it may serve. `too-old`: no
        answer is as young as `max_age` asks for, or nothing is held for `only-if-cached`.
      headers:
        Cache-Status: {description: How the answer came about., schema: {type: string}}
        Age: {description: Seconds since the registries last answered for the name., schema: {type: integer}}
        Edgecache-Index: {description: The value for `index`., schema: {type: integer}}
        Cache-Control: {description: no-cache., schema: {type: string}}
        Retry-After: {$ref: "#/components/headers/Retry-After"}
      content: *problem

  # Fields of bodies tell their defaults in words, because openapi-typescript makes a field with `default` required.
  schemas:
    Kind: {type: string, enum: [service, agent, mcp, tools, value]}
    Health: {type: string, enum: [unknown, passing, warning, draining, critical, maintenance]}
    Strings: {type: array, items: {type: string}}
    StringMap: {type: object, additionalProperties: {type: string}}
    Service:
      type: object
      required: [age_ms, stale, name, registry, kind, index, instances]
      additionalProperties: false
      properties:
        age_ms: {type: integer, minimum: 0}
        stale: {type: boolean}
        unfiltered: {type: array, items: {type: string}, description: "Only in a watch: the filters that failed, so that the service goes out without them."}
        name: {type: string}
        registry: {type: string}
        kind: {$ref: "#/components/schemas/Kind"}
        revision: {type: string, description: "The registry's own version of this state, for information only. It may begin with `incomplete` if a part of the service cannot be read."}
        index: {type: integer, minimum: 0, description: "Changes with the content or its filters, and rises on one node, except after a crash. It is exact in JavaScript."}
        instances: {type: array, items: {$ref: "#/components/schemas/Instance"}}
        metadata: {$ref: "#/components/schemas/StringMap"}
        tags: {$ref: "#/components/schemas/Strings"}
        versions: {type: array, items: {$ref: "#/components/schemas/Version"}}
    Instance:
      type: object
      required: [id, health, weight]
      additionalProperties: false
      properties:
        id: {type: string}
        address: {type: string}
        port: {type: integer, minimum: 1, maximum: 65535}
        protocol: {type: string, description: "`tcp`, `udp`, `http`, `https`, `grpc`, `unix`, `sse`, `streamable-http`, `jsonrpc`, or another word of the registry."}
        tls: {type: boolean}
        url: {type: string}
        health: {$ref: "#/components/schemas/Health"}
        weight: {type: number, minimum: 0, description: Has two decimals.}
        priority: {type: integer, minimum: 0}
        region: {type: string}
        zone: {type: string}
        node: {type: string}
        version: {type: string}
        tags: {$ref: "#/components/schemas/Strings"}
        metadata: {$ref: "#/components/schemas/StringMap"}
        registered: {type: string, format: date-time}
        endpoints: {type: array, items: {$ref: "#/components/schemas/Endpoint"}, description: "The main one, which also stands in the instance, comes first. Left out if there is only one and it has no name."}
    Endpoint:
      type: object
      required: [name]
      additionalProperties: false
      description: Without `address` and `url`, the endpoint is at the instance's address.
      properties:
        name: {type: string}
        address: {type: string}
        port: {type: integer, minimum: 1, maximum: 65535}
        protocol: {type: string}
        tls: {type: boolean}
        url: {type: string}
    Version:
      type: object
      required: [version]
      additionalProperties: false
      properties:
        version: {type: string}
        status: {type: string}
        labels: {$ref: "#/components/schemas/Strings"}
        metadata: {$ref: "#/components/schemas/StringMap"}
        updated: {type: string, format: date-time}
    Names:
      type: object
      required: [services, index, age_ms, stale, complete]
      additionalProperties: false
      properties:
        services:
          type: array
          items:
            type: object
            required: [name, registry, kind]
            additionalProperties: false
            properties:
              name: {type: string}
              registry: {type: string}
              kind: {$ref: "#/components/schemas/Kind"}
        index: {type: integer, minimum: 0}
        age_ms: {type: integer, minimum: 0}
        stale: {type: boolean}
        frozen: {type: boolean, description: The list is stale only because a freeze adds names.}
        complete: {type: boolean, description: "false: a registry cannot list its names, or has not done so yet. The list has only the names that the node has seen. If the registry has failed, the list is stale, and as old as its oldest entry."}
        cursor: {type: string, description: For the next page. The last page has none.}
    Tools:
      type: object
      required: [servers, unknown, complete]
      additionalProperties: false
      properties:
        servers:
          type: array
          items:
            type: object
            required: [name, registry, state]
            additionalProperties: false
            properties:
              name: {type: string}
              registry: {type: string}
              state: {type: string, enum: [fresh, stale, unknown], description: "unknown: the server has not answered yet."}
              age_ms: {type: integer, minimum: 0, description: Since the server last confirmed its tools.}
              title: {type: string}
              version: {type: string}
              transport: {type: string, enum: [streamable-http, sse]}
              private: {type: boolean, description: The server answers and does not let its tools be shared.}
              error: {type: string, description: Why the state is unknown.}
              tools:
                type: array
                items:
                  type: object
                  required: [name]
                  additionalProperties: false
                  properties:
                    name: {type: string}
                    title: {type: string}
                    description: {type: string, description: At most its first 1024 bytes.}
        unknown: {type: integer, minimum: 0, description: "How many of the servers looked at may have further tools: they have not answered yet, or their tools are private."}
        complete: {type: boolean, description: "false: the node may not know all servers yet."}
        cursor: {type: string, description: For the next page. The last page has none.}
    Search:
      type: object
      required: [q]
      additionalProperties: false
      properties:
        q: {type: string, minLength: 1, description: "A name, some words or a whole task, of at most 64 KiB."}
        limit: {type: integer, minimum: 1, maximum: 1000, description: The default is 10.}
    FoundTools:
      type: object
      required: [tools, age_ms, stale, unknown, complete]
      additionalProperties: false
      properties:
        tools:
          type: array
          items:
            type: object
            required: [server, name, registry, score, age_ms, stale]
            additionalProperties: false
            properties:
              server: {type: string}
              name: {type: string}
              title: {type: string}
              description: {type: string, description: At most its first 1024 bytes.}
              registry: {type: string}
              score: &found_score {type: number, description: Higher is better. Scores can be compared only within one answer.}
              age_ms: {type: integer, minimum: 0, description: Since the server last confirmed its tools.}
              stale: {type: boolean}
        age_ms: &found_age {type: integer, minimum: 0, description: "Of the oldest record that was searched, whether it matches or not."}
        stale: &found_stale {type: boolean, description: "A record that was searched is stale, or the list of their names."}
        unknown: {type: integer, minimum: 0, description: "How many servers were not searched: they have not answered yet, their tools are private, or the memory is too small."}
        complete: {type: boolean, description: "false: the node may not know all servers yet."}
    FoundSkills:
      type: object
      required: [skills, age_ms, stale, unknown, complete]
      additionalProperties: false
      properties:
        skills:
          type: array
          items:
            type: object
            required: [agent, name, registry, score, age_ms, stale]
            additionalProperties: false
            properties:
              agent: {type: string}
              id: {type: string, description: "Of the skill. An agent without skills has one row without it, with the name and the description of its card."}
              name: {type: string}
              description: {type: string, description: At most its first 1024 bytes.}
              tags: {type: array, items: {type: string}, description: At most the first 32.}
              registry: {type: string}
              score: *found_score
              age_ms: {type: integer, minimum: 0, description: Since the registry last confirmed the card.}
              stale: {type: boolean}
        age_ms: *found_age
        stale: *found_stale
        unknown: {type: integer, minimum: 0, description: "How many agents were not searched: the node has no card of them, or the memory is too small."}
        complete: {type: boolean, description: "false: the node may not know all agents yet."}
    Key:
      type: object
      required: [name]
      additionalProperties: false
      properties:
        name: {type: string, minLength: 1, maxLength: 4096}
        registry: {type: string}
    Batch:
      type: object
      required: [services]
      additionalProperties: false
      properties:
        services: {type: array, maxItems: 1000, items: {$ref: "#/components/schemas/Key"}}
        health: {type: string, enum: [passing, warning, any]}
        tag: {$ref: "#/components/schemas/Strings"}
        version: {type: string}
        zone: {type: string}
        port: {type: string}
        filter: {type: string, maxLength: 1024}
        kind: {$ref: "#/components/schemas/Kind"}
        max_age: {type: string}
        view:
          type: string
          enum: [record, document, names]
          description: |
            `document` is for lookups, and gives the documents instead of the services. `names` is for watches. Neither can
            be combined with `health`, `tag`, `zone`, `port` and `filter`. The default is `record`.
    Notice:
      type: object
      description: |
        What may have changed: the name, all names with the prefix or the tag, or everything in the registry. Without any
        of them, it is everything.
      additionalProperties: false
      properties:
        name: {type: string}
        url: {type: string, description: "With `authors=true`: a URL of a mirror."}
        prefix: {type: string}
        host: {type: string, description: "With `authors=true`: the only host of a mirror that is concerned."}
        tag: {type: string}
        registry: {type: string, description: Left out if all registries are concerned.}
        mode: {type: string, enum: [soft, verify, hard], description: "Of an invalidation: what may still be served."}
        index: {type: integer, description: "Of the new answer, if the node has it."}
        by:
          type: object
          description: With `authors=true`, who made the invalidation.
          additionalProperties: false
          properties:
            node: {type: string, description: "The node that issued it, if its name is known here."}
            id: {type: string, description: The id of that node. Left out if it is this node.}
            cause: {type: string, description: "For people: a client, a feed or a write. Only the issuing node knows a client."}
      example: {name: "user:42", registry: users, index: 890211220766725}
    BatchResults:
      type: object
      required: [results]
      additionalProperties: false
      properties:
        results:
          type: array
          items:
            type: object
            required: [status]
            additionalProperties: false
            properties:
              status: {type: integer}
              service: {$ref: "#/components/schemas/Service"}
              problem: {$ref: "#/components/schemas/Problem"}
              unfiltered: {type: array, items: {type: string}, description: "The filters that failed, so that the result goes out without them."}
              ttl_ms: {type: integer, minimum: 1, description: How much longer the answer is fresh. Left out if it is not.}
              frozen: {type: boolean, description: The answer is stale only because it is frozen.}
              grace_ms: {type: integer, minimum: 0, description: For how long after ttl_ms the registry allows the use of the answer as a stale one. Left out if it sets no limit.}
              document: {description: "With `view=document`: the registry's own bytes, which are JSON."}
              document_base64: {type: string, description: "The same if they are something else than JSON, have spaces around it, or are nested more than 100 levels deep."}
              media_type: {type: string, description: Of the document.}
              kept: {type: array, items: {type: string}, description: "With a document, if filters have dropped instances: the IDs of the passing instances that remain."}
              age_ms: {type: integer, description: "With a document, like the fields below: as in a Service. With `not-found`: the age of the absence."}
              stale: {type: boolean}
              name: {type: string}
              registry: {type: string}
              index: {type: integer, description: "Also with `not-found`; for a value, it rises with each deletion."}
              tags: {$ref: "#/components/schemas/Strings"}
    Invalidate:
      type: object
      additionalProperties: false
      properties:
        services: &services {type: array, maxItems: 1000, items: {$ref: "#/components/schemas/Key"}}
        tags: &tags {$ref: "#/components/schemas/Strings"}
        prefixes: &prefixes {$ref: "#/components/schemas/Strings"}
        urls: &urls
          type: array
          maxItems: 1000
          items: {type: string}
          description: |
            URLs of a mirror, or their paths and queries, each in all its variants. Without `registry` they count in every
            mirror that can serve them, and so do `prefixes` that are URLs. In a mirror with `preserve_host`, the host of a URL
            selects only the responses for that host.
        registry: &registry_name {type: string}
        all: &all {type: boolean}
        timeout:
          type: string
          description: |
            At most 60s. The default is 2s, or 6s with `wait: all`, because a member that does not answer is waited for up to 4 s after a
            majority confirmed. With `wait: fleet` it is 6s for a majority, and then up to a lease. A leaf adds three round trips to the members to the default.
        mode:
          type: string
          enum: [soft, verify, hard]
          description: |
            What may still be served. `soft`: the old answer, as stale, while the node fetches the new one. `verify`: the old
            answer only if the registry cannot be reached. `hard`: never the old answer, but 502. The default is `verify`.
        wait:
          type: string
          enum: [local, quorum, all, fleet]
          description: "When to answer. `local`: the invalidation is on this node's disk, if it has one. `quorum`, the default: it is on the disks of a majority. `all`: every member has applied it. `fleet`: no leaf calls anything older fresh, which takes up to `gossip.lease`."
    Refresh:
      type: object
      additionalProperties: false
      properties:
        services: *services
        tags: *tags
        prefixes: *prefixes
        urls: *urls
        registry: *registry_name
        all: *all
        timeout: {type: string, description: "By default 30s, at most 60s."}
    Confirmation:
      type: object
      required: [id, members, confirmed, fenced, pending, elapsed_ms]
      additionalProperties: false
      properties:
        id: {type: string}
        members: {type: integer, minimum: 1, description: "With `wait: local`, a member's first answer counts only that member."}
        confirmed: {$ref: "#/components/schemas/Strings"}
        fenced: {$ref: "#/components/schemas/Strings"}
        pending: {type: array, items: {type: string}, description: "Names of members; `(leaves)` with `wait: fleet`; on a leaf `(members)`, until a majority has the invalidation."}
        elapsed_ms: {type: number, minimum: 0}
        refused: {type: string, description: "On a leaf: why the invalidation does not reach the members."}
        matched: {type: integer, minimum: 0, description: "With `Prefer: count`: the records in this node's memory that the invalidation covered, among those that the token may read. Absent if a prefix ends within a secret in a mirror's URL."}
        waited_for: {type: string, description: "With `wait=fleet`: what the call has waited for, if that took more than a second."}
        advice: {type: string, description: "While no majority has the invalidation: what to do."}
        covered:
          type: array
          description: "Only in the answer to the request itself: what its URLs have come to, in each mirror."
          items:
            type: object
            required: [registry]
            additionalProperties: false
            properties:
              registry: {type: string}
              host: {type: string, description: Left out if all hosts are covered.}
              url: {type: string, description: A path and its query.}
              prefix: {type: string, description: "In place of `url`: the beginning of all that are covered."}
        hint:
          type: object
          description: "If `matched` is 0: what may have been meant."
          required: [text]
          additionalProperties: false
          properties:
            text: {type: string}
            instead:
              type: object
              additionalProperties: false
              properties: {name: {type: string}, url: {type: string}, prefix: {type: string}, registry: {type: string}, all: {type: boolean}}
      example: {id: 9f2c/14/8812, members: 5, confirmed: [edge-1, edge-2], fenced: [], pending: [edge-3], elapsed_ms: 3.2}
    Report:
      type: object
      required: [id, started, elapsed_ms, running, services]
      additionalProperties: false
      properties:
        id: {type: string}
        started: {type: string, format: date-time}
        elapsed_ms: {type: number, minimum: 0}
        running: {type: boolean}
        services:
          type: array
          items:
            type: object
            required: [name, registry, result, elapsed_ms, retries]
            additionalProperties: false
            properties:
              name: {type: string}
              registry: {type: string}
              result: {type: string, enum: [changed, unchanged, absent, failed, kept]}
              elapsed_ms: {type: number, minimum: 0}
              retries: {type: integer, minimum: 0}
              transport: {type: string, description: The protocol of the first instance.}
              error: {type: string}
    UnfreezeRequest:
      type: object
      additionalProperties: false
      properties:
        registry: &freeze_registry {type: string, description: By default the only one with services.}
        prefix: &freeze_prefix {type: string, description: Only the names that begin so.}
        service: &freeze_service {type: string, description: Only this name.}
        wait: &freeze_wait {type: string, enum: [local, quorum, all, fleet], description: "As for an invalidation, but the default is `all`."}
        timeout: &freeze_timeout {type: string, description: "By default 30s, and longer with `wait: fleet`."}
        dry_run: &freeze_dry_run {type: boolean, description: Only report what would change.}
    FreezeRequest:
      type: object
      additionalProperties: false
      properties:
        registry: *freeze_registry
        prefix: *freeze_prefix
        service: *freeze_service
        wait: *freeze_wait
        timeout: *freeze_timeout
        at: {type: string, format: date-time, description: "As of when; the seconds do not count. By default now."}
        for: {type: string, description: "Until the freeze ends by itself. By default 1h, or less if `stale_if_error` demands that; at most 168h."}
        extend: {type: boolean, description: "Take the records that are frozen now, in place of those at a time."}
        force: {type: boolean, description: The freeze may outlast `stale_if_error`.}
        dry_run: *freeze_dry_run
    Freeze:
      type: object
      required: [id, registry, at, oldest, until, services, healthy]
      additionalProperties: false
      properties:
        id: {type: string}
        registry: {type: string}
        prefix: {type: string}
        service: {type: string}
        at: {type: string, format: date-time}
        oldest: {type: string, format: date-time, description: When the registry last confirmed the oldest record of the snapshot.}
        until: {type: string, format: date-time}
        services: {type: integer, minimum: 0}
        healthy: {type: integer, minimum: 0, description: The healthy instances of those services.}
        by: {type: string}
    FreezeReport:
      type: object
      required: [changed, changes, members, confirmed, fenced, pending, leaves, leaves_done, older, done]
      additionalProperties: false
      properties:
        freeze: {$ref: "#/components/schemas/Freeze"}
        changed: {type: integer, minimum: 0, description: The services whose answer on this member is another one now.}
        changes:
          type: array
          description: The first 100 of those, with their healthy instances. -1 says that this member has no record.
          items:
            type: object
            required: [name, before, after]
            additionalProperties: false
            properties: {name: {type: string}, before: {type: integer}, after: {type: integer}}
        members: {type: integer, minimum: 0}
        confirmed: {$ref: "#/components/schemas/Strings"}
        fenced: {$ref: "#/components/schemas/Strings"}
        pending: {$ref: "#/components/schemas/Strings"}
        leaves: {type: integer, minimum: 0, description: The connected leaves.}
        note: {type: string, description: "For people: why an end may be a mistake."}
        unfitting: {type: integer, minimum: 0, description: "The services that the snapshot leaves out, because `cache.memory` has no room."}
        unknown: {type: integer, minimum: 0, description: "Further services whose answer may be another one. This member has no current record of them."}
        missing: {type: integer, minimum: 0, description: "The services that the registry lists, and of which no member had a record."}
        unheard: {type: array, items: {type: string}, description: The members whose history the snapshot lacks.}
        leaves_done: {type: integer, minimum: 0}
        older: {type: array, items: {type: string}, description: "Always empty."}
        done: {type: boolean}
    ServiceHistory:
      type: object
      required: [registry, since, minutes, freezes]
      additionalProperties: false
      properties:
        registry: {type: string}
        service: {type: string}
        since: {type: string, format: date-time, description: The earliest minute of this member's history.}
        missing: {type: integer, minimum: 0, description: "The services that the registry lists, and that the minutes lack."}
        unconfirmed: {type: integer, minimum: 0, description: "The services that are only prefetched, so that their last changes may be missing."}
        estimated: {type: integer, minimum: 0, description: "The healthy instances that are taken off for those, by a sample."}
        minutes:
          type: array
          description: The state at each full minute, and then now.
          items:
            type: object
            required: [at, changed, healthy]
            additionalProperties: false
            properties:
              at: {type: string, format: date-time}
              changed: {type: integer, minimum: 0, description: The services that have changed or gone since the minute before.}
              healthy: {type: integer, minimum: 0}
        freezes: &freezes {type: array, items: {$ref: "#/components/schemas/Freeze"}}
    Status:
      type: object
      required: [node, version, uptime_ms, ready, degraded, synced, memory, lookups]
      additionalProperties: false
      properties:
        node: {type: string}
        version: {type: string}
        uptime_ms: {type: integer, minimum: 0}
        ready: {type: boolean}
        degraded: {$ref: "#/components/schemas/Strings"}
        faults: {$ref: "#/components/schemas/Faults"}
        synced: {type: boolean}
        freezes: *freezes
        config_needs: {type: string, enum: [reload, restart], description: "What applies the edits of the node's configuration file, while there are any."}
        compiling:
          type: object
          description: The plugin that the node is compiling. Reloads and rollouts wait for that, up to five minutes for each module.
          required: [plugin, for_ms]
          additionalProperties: false
          properties:
            plugin: {type: string, description: The name in the module's manifest.}
            for_ms: {type: integer, description: The time since the compilation began.}
        unmatched:
          type: array
          description: The rules, patterns and names of the configuration that have matched nothing.
          items:
            type: object
            required: [key, value]
            additionalProperties: false
            properties: {key: {type: string}, value: {type: string}, hint: {type: string}}
        fast_paths:
          type: array
          description: The faster ways of serving that a node on Linux has tried at its start. `off` says why one is not in use.
          items:
            type: object
            required: [name]
            additionalProperties: false
            properties: {name: {type: string}, "off": {type: string}, remedy: {type: string}}
        unsynced:
          type: object
          description: Texts for people, while the node is not synced.
          required: [because, clients_get, remedy]
          additionalProperties: false
          properties: {because: {type: string}, clients_get: {type: string}, remedy: {type: string}}
        outages:
          type: array
          description: What the node does not reach. The texts are sentences for people, with times as in RFC 3339.
          items:
            type: object
            required: [of, what, clients_get, remedy, reasons]
            additionalProperties: false
            properties:
              of: {type: string, enum: [registry, mirror, feed, parent, filter]}
              name: {type: string}
              what: {type: string}
              clients_get: {type: string}
              remedy: {type: string}
              reasons: {type: array, items: {type: string}, description: The lines of `degraded` that this explains.}
        memory:
          type: object
          required: [entries, bytes, limit]
          additionalProperties: false
          properties: {entries: {type: integer}, bytes: {type: integer}, limit: {type: integer}}
        store:
          type: object
          description: Missing if the node has no disk.
          required: [state, bytes, limit, entries, journal]
          additionalProperties: false
          properties:
            state:
              type: string
              enum: [ok, slow, full, dead]
              description: |
                `slow`: a write or read hangs. `full`: only invalidations are written. `dead`: nothing is written until the node
                has begun a new directory.
            bytes: {type: integer, minimum: 0}
            limit: {type: integer, minimum: 0, description: "`store.max_bytes`."}
            entries: {type: integer, minimum: 0}
            journal: {type: integer, minimum: 0, description: Invalidations kept.}
            error: {type: string, description: What is wrong.}
        requests:
          type: object
          description: The requests of clients since the start, by registry and outcome. Those for no single registry have the empty name.
          additionalProperties: {type: object, additionalProperties: {type: integer, minimum: 0}}
        lookups:
          type: object
          description: The lookups in the cache. A request may need several, or none.
          required: [hits, stale, misses, negative, errors]
          additionalProperties: false
          properties:
            hits: {type: integer}
            stale: {type: integer}
            misses: {type: integer}
            negative: {type: integer}
            errors: {type: integer}
        parent:
          type: object
          description: The connection to the parent. Only on a leaf.
          required: [connected, since_ms, round_trip_ms, delay_ms]
          additionalProperties: false
          properties:
            connected: {type: boolean}
            name: {type: string}
            address: {type: string}
            version: {type: string}
            chain: {type: array, items: {type: string}, description: "The nodes above this one, the member first."}
            cluster: {type: string, description: An id that no node compares. Missing until the leaf has had a parent.}
            token: {type: string, description: The name of the leaf's token.}
            since_ms: {type: integer, minimum: 0, description: "How long the leaf has been connected, or not."}
            round_trip_ms: {type: number, minimum: 0}
            delay_ms: {type: number, minimum: 0, description: Of invalidations.}
            outbox: {type: integer, minimum: 1, description: How many of the leaf's own invalidations no majority of the members has yet.}
            problem: {type: string}
        copies:
          type: object
          description: The responses that move to their replicas, the two members that keep each. Only a member with a mirror has this.
          required: [settled, queued, without_room, received, received_bytes]
          additionalProperties: false
          properties:
            settled: {type: boolean, description: "Nothing is queued, and the member has compared its disk with all live members."}
            queued: {type: integer, minimum: 0, description: Responses that this member has yet to offer to their replicas.}
            without_room: {type: integer, minimum: 0, description: Responses that a replica has declined for lack of room. They are not queued.}
            received: {type: integer, minimum: 0, description: Responses that this member has received as their replica since its start.}
            received_bytes: {type: integer, minimum: 0}
            crowded: {type: boolean, description: "The member has evicted or declined copies of responses in use, so some may have only one."}
            hand_over:
              type: object
              description: Only of a member that has been told to forget itself, while it gives its responses to the others.
              required: [responses, done, finished, left]
              additionalProperties: false
              properties:
                responses: {type: integer, minimum: 0, description: Those that it has. 0 while it counts them.}
                done: {type: integer, minimum: 0}
                finished: {type: boolean, description: The member ends now.}
                left: {type: integer, minimum: 0, description: "Once it has finished, the responses that no other member has taken."}
        leaves:
          type: object
          description: The leaves that are connected to this node itself. Missing if it has no port for them.
          required: [connected, synced, limit]
          additionalProperties: false
          properties:
            connected: {type: integer}
            synced: {type: integer}
            limit: {type: integer, description: "`leaves.max`."}
            refused: {type: integer, description: "The leaves that this node has refused within the last minute, apart from strangers."}
            reason: {type: string, description: Why it has refused the first of them.}
        nacos:
          type: object
          description: The clients of Nacos. Missing without `nacos.listen`.
          required: [connections, subscriptions, proxied]
          additionalProperties: false
          properties:
            connections: {type: integer, minimum: 0, description: Those over gRPC.}
            subscriptions: {type: integer, minimum: 0}
            proxied: {type: integer, minimum: 0, description: Connections for which the node has one to Nacos.}
        mirrors:
          type: array
          description: The ports of the registries of type `http`. Missing if the node has none.
          items:
            type: object
            required: [name, listen, requests, passed]
            additionalProperties: false
            properties:
              name: {type: string}
              listen: {type: string}
              requests: {type: object, additionalProperties: {type: integer, minimum: 0}, description: "By outcome, since the port was opened."}
              passed: {type: object, additionalProperties: {type: integer, minimum: 0}, description: "Those with the outcome `pass`, by reason."}
              fetches: {type: object, additionalProperties: {type: integer, minimum: 0}, description: "Those of handlers, by outcome. They are not among `requests`."}
              missing_vary: {type: array, items: {type: string}, description: "Request headers by which responses vary, and which `vary` lacks."}
              credential_headers: {type: array, items: {type: string}, description: "Request headers for which reads have bypassed the cache, because they are named like secrets."}
              stranger_banned: {type: boolean, description: "The origin of a web site limits the node's stranger, and not the visitors."}
              changing_headers: {type: array, items: {type: string}, description: "Request headers that are part of names, and have a new value in each request."}
              warnings: {type: array, items: {type: string}, description: "Signs that an outage would serve other pages of a web site than its origin does, each with its remedy. For people."}
              refused_purges: {type: array, items: {type: string}, description: "The last PURGE requests that were refused or widened, each with its remedy. For people."}
              advised_profile: {type: string, description: "The profile whose clients send such requests, if the mirror lacks its settings."}
              service: {type: string, description: "The name of the service that is the origin, if it is one."}
              servers:
                type: array
                description: Those of an origin that is balanced. A service has one for each healthy instance.
                items:
                  type: object
                  required: [address, state, busy, requests]
                  additionalProperties: false
                  properties:
                    address: {type: string}
                    state: {type: string, enum: [up, left_out]}
                    busy: {type: integer, minimum: 0, description: The requests that wait for the head of its response.}
                    requests: {type: integer, minimum: 0, description: Since it has become a server of the origin.}
                    last_error: {type: string, description: "Of the last check, if it is left out."}
        feeds:
          type: array
          description: Missing if the node has none.
          items:
            type: object
            required: [name, state, delay_ms, changes, skipped, lost]
            additionalProperties: false
            properties:
              name: {type: string}
              state:
                type: string
                enum: [following, starting, down, standby]
                description: "`standby`: another node follows the feed."
              last_ok: {type: string, format: date-time, description: The last batch or sign of life.}
              last_error: {type: string, description: "Why the feed is down, or what of it does not work while it is followed."}
              delay_ms: {type: integer, description: "Age of the last change when it was applied, by its writer's clock."}
              changes: {type: integer, minimum: 0}
              skipped: {type: integer, minimum: 0, description: Messages that nobody can read.}
              lost: {type: integer, minimum: 0, description: How often the feed could not tell what had changed.}
              last_name: {type: string, description: The name in the last change.}
              reader: {type: string, description: "On standby: the node that reads the feed, and counts its messages."}
    History:
      type: object
      description: The lists have the number of requests in each step, the oldest first.
      required: [step_ms, until, hits, stale, misses, negative, errors]
      additionalProperties: false
      properties:
        step_ms: {type: integer, minimum: 1}
        until: {type: string, format: date-time, description: When the last step ended.}
        hits: &counts {type: array, maxItems: 360, items: {type: integer, minimum: 0}}
        stale: *counts
        misses: *counts
        negative: *counts
        errors: *counts
        passed: *counts
        calls: {type: integer, minimum: 0, description: "The calls from this node to registries, or to its parent, in all steps together."}
        latency:
          type: array
          description: |
            A sample of the lookups on the data port that waited for no change, in all steps together. Item i counts those that took
            less than 2^i microseconds but no less than half of that, and the last item all longer ones.
          items: {type: integer, minimum: 0}
    Busiest:
      type: object
      required: [reads, exact, clients, keys]
      additionalProperties: false
      properties:
        reads: {type: integer, minimum: 0, description: Of all clients.}
        exact: {type: boolean, description: "If false, the numbers are estimates from a sample."}
        clients:
          type: array
          items:
            type: object
            required: [address, way, reads, cached, errors]
            additionalProperties: false
            properties:
              address: {type: string}
              token: {type: string, description: The name of the client's token.}
              way: {type: string, description: The protocol or the kind of route.}
              reads: {type: integer, minimum: 1}
              cached: {type: integer, minimum: 0, description: The reads that got a fresh or stale entry.}
              errors: {type: integer, minimum: 0}
        keys:
          type: array
          items:
            type: object
            required: [registry, name, reads, cached, errors]
            additionalProperties: false
            properties:
              registry: {type: string, description: Empty if no single one has answered.}
              name: {type: string, description: "A name, or a URL with `***` for what may be secret. Empty for lists."}
              reads: {type: integer, minimum: 1}
              cached: {type: integer, minimum: 0, description: The reads that got a fresh or stale entry.}
              errors: {type: integer, minimum: 0}
    Readers:
      type: object
      required: [readers, complete, elapsed_ms]
      additionalProperties: false
      properties:
        readers:
          type: array
          maxItems: 1000
          items:
            type: object
            required: [address, way, per_second, waiting]
            additionalProperties: false
            properties:
              address: {type: string, description: "The IP address of the client, as trusted proxies tell it."}
              token: {type: string, description: The name of its token.}
              way: {type: string, description: "`lookup`, `blocking` (a lookup with `index`), `batch`, `watch`, `mirror`, or the protocol: `a2a`, `catalog`, `consul`, `dns`, `mcp`, `nacos` or `prometheus`."}
              registry: {type: string, description: The registry that answered or was asked for.}
              service: {type: string}
              prefix: {type: string, description: "Instead of `service`: the client watches all names that begin with this."}
              per_second: {type: number, minimum: 0, description: Answers a second.}
              waiting: {type: integer, minimum: 0, description: Watches and requests that wait for a change now.}
        complete: {type: boolean, description: Whether these are all readers.}
        elapsed_ms: {type: integer, minimum: 0, description: How long lookups were counted.}
    Members:
      type: object
      required: [members]
      additionalProperties: false
      properties:
        members:
          type: array
          items:
            type: object
            required: [name, state, address, zone, version, synced, lag, delay_ms]
            additionalProperties: false
            properties: &member_properties
              id: {type: string, description: "Unique, unlike the name."}
              name: {type: string}
              state: {type: string, enum: [alive, suspect, failed, left, expelled]}
              address: {type: string}
              zone: {type: string}
              version: {type: string}
              synced: {type: boolean}
              lag: {type: integer, minimum: 0}
              delay_ms: {type: number, minimum: 0}
              problem: {type: string, description: "What is wrong with the name, keys or version of a member that is alive. Otherwise, which of its registries, feeds or plugins differ from those of other members, and which it cannot reach."}
              warning: {type: boolean, description: "The problem is a difference or a lost registry, and does not make this node degraded."}
              certificates: {type: array, items: {type: string}, description: "Its certificates that end soon or have ended, each with the way to renew it."}
              duties:
                type: object
                description: What the member says it has. Missing if it does not answer, or is too old to tell.
                additionalProperties: false
                properties:
                  registries: {type: array, items: {$ref: "#/components/schemas/MemberDuty"}}
                  feeds: {type: array, items: {$ref: "#/components/schemas/MemberDuty"}}
                  draining: {type: boolean, description: It is about to stop.}
    MemberDuty:
      type: object
      required: [name, reaches, follows, shared]
      additionalProperties: false
      properties:
        name: {type: string}
        reaches: {type: boolean}
        follows: {type: boolean, description: "The member can watch the registry, or is reading the feed."}
        shared: {type: boolean, description: "This node has it with the same options, so each can stand in for the other."}
        trouble: {type: string}
    Fleet:
      type: object
      required: [members, totals, leaves]
      additionalProperties: false
      properties:
        members:
          type: array
          description: Empty on a leaf.
          items:
            type: object
            required: [name, state, address, zone, version, synced, lag, delay_ms, below]
            additionalProperties: false
            properties:
              <<: *member_properties
              below: {$ref: "#/components/schemas/FleetTotals"}
        totals: {$ref: "#/components/schemas/FleetTotals"}
        leaves:
          type: array
          items:
            type: object
            description: Most of this is what the leaf says of itself. Texts are cut short, and have no control characters.
            required: [id, name, parent, depth, address, token, version, synced, connected_ms, round_trip_ms, delay_ms]
            additionalProperties: false
            properties:
              id: {type: string, description: Of the connection. Clones may have the same name.}
              name: {type: string}
              parent: {type: string}
              depth: {type: integer, description: "1: its parent is a member, or the leaf that was asked."}
              address: {type: string, description: As its parent sees it.}
              token: {type: string, description: The name of its token.}
              zone: {type: string}
              version: {type: string}
              synced: {type: boolean}
              problems: {$ref: "#/components/schemas/Strings"}
              faults: {$ref: "#/components/schemas/Faults"}
              connected_ms: {type: integer, minimum: 0}
              round_trip_ms: {type: number, minimum: 0, description: To its parent.}
              delay_ms: {type: number, minimum: 0, description: Of invalidations.}
              below: {$ref: "#/components/schemas/FleetTotals"}
        next: {type: string, description: "The `after` of the next page. Missing on the last one."}
        missing: {type: array, items: {type: string}, description: Up to 16 parents that did not answer. Their leaves are left out.}
        lost:
          type: array
          description: Up to `limit` leaves that did not stop in order, and are connected nowhere. The largest sites come first. Only members know them.
          items: {$ref: "#/components/schemas/LostLeaf"}
        awaited:
          type: array
          description: Up to `limit` leaves that are connected nowhere, and not lost yet. `edgecache members` calls them missing.
          items: {$ref: "#/components/schemas/LostLeaf"}
        refused:
          type: array
          description: Up to `limit` leaves that a parent has refused within the last minute, and that have not got in since. Known ones come first.
          items:
            type: object
            required: [name, parent, address, known, since, last_try, reason, remedy]
            additionalProperties: false
            properties:
              name: {type: string, description: As it calls itself. Empty if it has not said.}
              parent: {type: string, description: One that refuses it.}
              address: {type: string, description: Without a port.}
              known: {type: boolean, description: "It has a valid token, or was connected before. Others may be strangers."}
              since: {type: string, format: date-time}
              last_try: {type: string, format: date-time}
              reason: {type: string}
              remedy: {type: string}
    LostLeaf:
      type: object
      required: [id, name, parent, address, token, version, last_seen, behind, reason, forget, command]
      additionalProperties: false
      properties:
        id: {type: string, description: Of its process. Clones may have the same name.}
        name: {type: string}
        parent: {type: string, description: Its last one.}
        address: {type: string}
        token: {type: string, description: The name of its token.}
        version: {type: string}
        last_seen: {type: string, format: date-time}
        behind: {type: integer, minimum: 0, description: "The leaves that were below it, and are connected nowhere either."}
        reason: {type: string}
        forget: {type: string, description: "What names it in `edgecache forget` and `POST /v1/members/{name}/forget`."}
        command: {type: string, description: "That command, for the machine of the member that was asked."}
    FleetTotals:
      type: object
      description: Counts of the leaves at any depth, whatever the query selects.
      required: [leaves, synced, problems]
      additionalProperties: false
      properties:
        leaves: {type: integer, minimum: 0}
        synced: {type: integer, minimum: 0}
        problems: {type: integer, minimum: 0, description: Leaves that have some.}
        versions: {type: object, additionalProperties: {type: integer}, description: "Beyond 16 versions, the rest is `other`."}
        lost: {type: integer, minimum: 0, description: "Lost leaves and sites. Only on the first page, and not in `below`."}
        refused: {type: integer, minimum: 0, description: "Refused leaves, likewise."}
        tell_plugins: {type: integer, minimum: 0, description: "Leaves whose filters are known. Not in `below`."}
        plugins:
          type: array
          description: "The leaves that say the same of a filter, in at most 48 groups. Not in `below`."
          items:
            type: object
            required: [plugin, runs, state, leaves, names]
            additionalProperties: false
            properties:
              plugin: {type: string}
              runs: {type: string, description: "Beyond 24 groups, the rest is `other`."}
              from: {type: string, description: "`file`, `deploy` or `rollout`."}
              sequence: {type: integer, minimum: 0, description: Of the last rollout that the leaves know.}
              state: {type: string, description: "`follows`: they run the version of that sequence. `lags`: they are getting or compiling it. `refuses`: they cannot run it. `own`: the members' rollouts do not reach them."}
              error: {type: string, description: Why their last attempt to run that version has failed.}
              leaves: {type: integer, minimum: 0}
              names: {type: array, items: {type: string}, description: Of up to three of them.}
    TokenReport:
      type: object
      required: [name, state, done, members, moved, waiting, leaves]
      additionalProperties: false
      properties:
        name: {type: string}
        state: {type: string, enum: [valid, rotating, revoked]}
        done: {type: boolean, description: All members have confirmed the state.}
        members:
          type: array
          items:
            type: object
            required: [name]
            additionalProperties: false
            properties: {name: {type: string}, error: {type: string, description: Why it has not confirmed.}}
        moved: {type: integer, description: Connected leaves that have the newest token for good.}
        waiting: {type: integer, description: Connected leaves that need an older one.}
        leaves:
          type: array
          description: Of those that wait, up to 100 of each member.
          items:
            type: object
            required: [name, parent, address, needs]
            additionalProperties: false
            properties: {name: {type: string}, parent: {type: string}, address: {type: string}, needs: {type: string, description: Why it waits.}}
        for_leaves: {type: boolean, description: Leaves may connect with the token.}
        token: {type: string, description: "The successor, in the answer to a step until its rotation has ended."}
        forgotten: {type: boolean, description: "The rotation goes on, but after restarts the members have only the successor's hash."}
        sha256: {type: string, description: "The successor's hash, unless the admin port is open to all."}
        former: {type: array, items: {type: string}, description: "The hashes that are replaced or revoked, unless the admin port is open to all."}
    Tokens:
      type: object
      required: [http, admin, leaves]
      additionalProperties: false
      properties:
        successors: {type: array, items: {type: string}, description: "The hashes that stand for some of these tokens too, while they are being rotated."}
        http: &token_list
          type: array
          items:
            type: object
            required: [name, sha256, scopes]
            additionalProperties: false
            properties:
              name: {type: string}
              sha256: {type: string}
              scopes: {type: array, items: {type: string}}
              registries: {type: array, items: {type: string}}
              read: {type: array, items: {type: string}}
        admin: *token_list
        leaves: {type: array, items: {type: string}}
      example: {http: [{name: leaf, sha256: f98103e9217f099208569d295c1b276f1821348636c268c854bb2a086e0037cd, scopes: [read]}], admin: [], leaves: [leaf]}
    Keyring:
      type: object
      required: [done, members]
      additionalProperties: false
      properties:
        key: {type: string, description: The fingerprint of the step's key.}
        done: {type: boolean, description: Whether every member has done the step.}
        members:
          type: array
          items:
            type: object
            required: [name, keys, done]
            additionalProperties: false
            properties:
              name: {type: string}
              keys: {type: array, items: {type: string}, description: "Fingerprints, the key in use first."}
              done: {type: boolean}
              error: {type: string}
      example: {key: 9f86d081884c, done: false, members: [{name: edge-1, keys: [60303ae22b99, 9f86d081884c], done: true}, {name: edge-2, keys: [], done: false, error: no answer}]}
    Rollout:
      type: object
      required: [id, plugin, coordinator, state, nodes]
      additionalProperties: false
      properties:
        id: {type: string}
        plugin: {type: string}
        coordinator: {type: string}
        state: {type: string, enum: [staging, switching, tried, refused, undone, done], description: The first two are not final.}
        error: {type: string, description: Why it was refused or undone.}
        sequence: {type: integer, description: Of the version that it has confirmed.}
        nodes:
          type: array
          items:
            type: object
            required: [name, state, calls, failed]
            additionalProperties: false
            properties:
              name: {type: string}
              state: {type: string, enum: [away, unmanaged, waiting, refused, staged, switched, returned, confirmed, lost]}
              error: {type: string}
              running: {type: string, description: The version before the rollout.}
              new: {type: string}
              calls: {type: integer, description: Of the new version while it was observed.}
              failed: {type: integer}
              warning: {type: string, description: Says that the share of failed calls is higher than before.}
              outage: {type: boolean, description: "The former version fails these calls too, or the plugin is new and the failures are not its own. The registry may be down, or a setting may be wrong."}
              compiling: {type: string, description: The plugin that the member is compiling.}
              changes: {type: string, description: "The keys and entries that a reload changes, separated by commas."}
              kept: {type: string, description: "Those that have not gone back, because that could restore access. After a refusal, those in which access has ended all the same."}
              file_warnings: {type: integer, description: "How many warnings `edgecache check` has for the member's file."}
              entry_losses: {type: string, description: "A line for each mirror of which the reload makes entries on the member stale or useless."}
              trial: {$ref: "#/components/schemas/PluginTrial"}
    PluginTrial:
      type: object
      required: [names, requests, differing]
      additionalProperties: false
      properties:
        names: {type: integer, description: Held names that were compared.}
        requests: {type: integer, description: Sampled requests that were compared.}
        calls: {type: array, items: {type: string, enum: [list, watch]}, description: Further calls of an adapter that were compared.}
        differing: {type: integer}
        fields:
          type: array
          description: In how many answers each field differs.
          items:
            type: object
            required: [field, changed, of]
            additionalProperties: false
            properties:
              field: {type: string, description: "Such as health, tags or instances."}
              changed: {type: integer}
              of: {type: integer}
              example: {type: string}
        refusal: {type: string, description: Why the version must not take over.}
        fault: {type: string, description: "The refusal, if no max_loss would lift it."}
        warnings: {type: array, items: {type: string}, description: "The worst loss of each plugin, also below the limit. For people."}
        notices: {type: array, items: {type: string}, description: The notices that only the new version of an adapter has caused.}
        losses:
          type: array
          description: What the version loses. A node of an earlier release leaves it out.
          items:
            type: object
            required: [what, lost, of]
            additionalProperties: false
            properties:
              what: {type: string, description: "What was counted, such as names or instances."}
              lost: {type: integer}
              of: {type: integer}
              usual: {type: boolean, description: It counts only if the request has max_loss.}
              presumed: {type: boolean, description: "The node has seen no request, so it counts only if no other node has."}
              examples: {type: string}
        differences:
          type: array
          description: The worst 20.
          items:
            type: object
            required: [registry, change, running, new]
            additionalProperties: false
            properties:
              registry: {type: string}
              service: {type: string}
              request: {type: string, description: "The names of the request's attributes, or list or watch."}
              change: {type: string, enum: [admits, fails, unreached, vanishes, refuses, differs]}
              running: {type: string}
              new: {type: string}
    Plugin:
      type: object
      additionalProperties: false
      required: [name, kind, plugin, sha256, abi, generation, state, breaker, calls, memoized, skipped, failures, recycled, log_dropped, latency_us, instances, memory]
      properties:
        name: {type: string}
        kind: {type: string, enum: [filter, handler, adapter]}
        plugin: {type: string, description: Name and version of its manifest.}
        sha256: {type: string}
        abi: {type: string}
        generation: {type: integer, description: "Rises with each new module or configuration."}
        state: {type: string, enum: [ok, failing], description: "State of the module that runs. failing: a call has failed within the last minute, or a breaker is open. A failure of an adapter's registry counts only until the next call succeeds."}
        error: {type: string, description: "Why the node refuses the module at the plugin's path and runs an older one."}
        running:
          type: object
          description: Counts of the generation that runs. The other counts include earlier generations.
          additionalProperties: false
          required: [calls, failed, own]
          properties:
            calls: {type: integer}
            failed: {type: integer}
            unfiltered: {type: integer}
            pending: {type: integer, description: "Calls of a filter that are slow or have failed, and are not counted yet."}
            own: {type: integer, description: "Failures for which the plugin is to blame, and not an outage of its registry."}
        last_failure: {type: string, description: "Kind, cause, service and version of the last call that failed."}
        recent_failures:
          type: array
          maxItems: 20
          description: The newest first. An item stands for all failures of one kind and cause that one version had for one service.
          items: {$ref: "#/components/schemas/PluginFailure"}
        breaker: {type: string, enum: [closed, open, half-open], description: "Of a filter, the worst of its breakers."}
        registries: {type: array, items: {type: string}, description: "Of a handler, the globs of the mirrors that it answers. Left out for all."}
        services: {type: array, items: {type: string}, description: "Of a handler, the globs of its paths. Left out for all."}
        open_for: {type: array, items: {type: string}, description: "The services whose breaker is not closed. Left out if `breaker` is about all services."}
        unfiltered: {type: integer, description: "Answers that went out without the filter, because it failed."}
        calls: {type: integer}
        warning: {type: string, description: "What the version loses, and whom a handler newly admits or refuses, by the trial of the last reload."}
        memoized: {type: integer, description: "Requests answered by a cached verdict, or by a handler's cached result."}
        skipped: {type: integer, description: Requests while the breaker was open.}
        failures: {type: object, additionalProperties: {type: integer}, description: "By kind: fuel, trap, exit, guest, busy; of filters verdict, frame, broken; of adapters output, deadline."}
        recycled: {type: integer, description: Instances replaced because their memory grew.}
        log_dropped: {type: integer, description: Log lines dropped because the plugin wrote too many.}
        latency_us: {type: number, description: "Mean time of a call in microseconds. One call in 64 is measured."}
        instances: {type: integer}
        memory: {type: integer, description: Bytes that an instance may have.}
        requests: {type: integer, description: "HTTP requests of an adapter, or fetches of a handler."}
        denied: {type: integer, description: "Those that were refused, because the operator does not allow them."}
        kept: {type: integer, description: "Bytes that an adapter keeps on this node."}
    PluginFailure:
      type: object
      additionalProperties: false
      required: [at, count, kind, registry, plugin, sha256, error]
      properties:
        at: {type: string, format: date-time, description: Of the last failure.}
        count: {type: integer, minimum: 1}
        kind: {type: string}
        registry: {type: string}
        service: {type: string, description: Left out for a list or a poll.}
        plugin: {type: string}
        sha256: {type: string}
        error: {type: string}
    Coverage:
      type: object
      required: [registry, summary, reads, answered, absent, lasts_ms, groups]
      additionalProperties: false
      properties:
        registry: {type: string}
        summary: {type: string, description: The forecast as a sentence.}
        reads: {type: integer, description: The reads of names that exist since the outage would have begun. With 0 there is no forecast.}
        answered: {type: integer, description: "How many of them would have got an entry. For an index or a site, `reads` times the share of the kind of read that fares worst."}
        absent: {type: integer, description: The reads of names that do not exist.}
        lasts_ms: {type: integer, description: The time until more than 1 % of the answered reads have lost their entry.}
        span_ms: {type: integer, description: The time from the beginning of that outage to the last read.}
        too_few: {type: integer, description: The reads that the groups describe if they are too few for a forecast.}
        groups:
          type: array
          description: The reads that would have failed or were no hits. The group with the most unanswered page views is first, and else that with the most unanswered reads.
          items: &coverageGroup
            type: object
            required: [cause, text, unanswered, misses]
            additionalProperties: false
            properties:
              cause: {type: string}
              text: {type: string}
              unanswered: {type: integer}
              misses: {type: integer}
              example: {type: string, description: The busiest name without its secrets.}
              remedy: {type: string, description: Absent if no setting is known to help.}
        uncounted:
          type: array
          description: The last hour's writes and refusals, which no outage would answer.
          items: *coverageGroup
        requests: {type: integer, description: "Those, and the last hour's reads."}
        names:
          type: object
          description: Absent if the node has no list of the registry's names.
          required: [held, listed]
          additionalProperties: false
          properties:
            held: {type: integer}
            listed: {type: integer}
            estimated: {type: boolean, description: Only a sample of the entries on disk was read.}
            remedy: {type: string}
    Registries:
      type: object
      required: [registries]
      additionalProperties: false
      properties:
        registries:
          type: array
          items:
            type: object
            required: [name, type, kind, state, breaker, watch, services, calls, failures, left_out]
            additionalProperties: false
            properties:
              name: {type: string}
              type: {type: string}
              kind: {type: string, enum: [service, agent, mcp, tools, value, keys, response], description: "`keys`: the cached keys of a Consul. `response`: a mirror."}
              state: {type: string, enum: [up, degraded, down, disabled], description: "degraded: the registry answers, but some of it cannot be read."}
              breaker: {type: string, enum: [closed, open, half-open]}
              watch:
                type: object
                required: [live, owner]
                additionalProperties: false
                properties: {live: {type: integer}, owner: {type: string}}
              services: {type: integer, minimum: 0}
              last_ok: {type: string, format: date-time}
              unproven: {type: boolean, description: "`last_ok` is from before a change of its settings."}
              last_error: {type: string}
              next_try: {type: string, format: date-time}
              calls: {type: integer, minimum: 0}
              failures: {type: integer, minimum: 0}
              warming:
                type: object
                description: Only while the node lacks some of the names that it keeps. It does not wait for a name that a working registry has failed to give.
                required: [done, names]
                additionalProperties: false
                properties: {done: {type: integer, minimum: 0}, names: {type: integer, minimum: 1}}
              spare:
                type: object
                description: The entries that the node has prefetched for an outage, and the age of the oldest.
                required: [copies, oldest_ms]
                additionalProperties: false
                properties: {copies: {type: integer, minimum: 1}, oldest_ms: {type: integer, minimum: 0}}
              left_out: {type: integer, minimum: 0, description: Services with a part that cannot be read. The node serves the rest of them.}
              flaws:
                type: array
                maxItems: 10
                description: The first ten of these services by name, and what is wrong with them.
                items: {type: string, example: "web: line 2, column 104: services[0].instances[1].port: 808080: a whole number from 0 to 65535 expected"}
    Entries:
      type: object
      required: [entries]
      additionalProperties: false
      properties:
        entries:
          type: array
          items:
            type: object
            required: [name, registry, state, tier, age_ms, ttl_ms, index, bytes, hits]
            additionalProperties: false
            properties:
              name: {type: string}
              registry: {type: string}
              state: {type: string, enum: [fresh, stale, negative]}
              tier: {type: string, enum: [memory, disk]}
              age_ms: {type: integer}
              ttl_ms: {type: integer}
              index: {type: integer, minimum: 0}
              bytes: {type: integer, minimum: 0}
              hits: {type: integer, minimum: 0}
              frozen: &entry_frozen {type: boolean, description: The row describes the record of a freeze.}
              url: &entry_url {type: string, description: "Of a mirror's response, without its secrets. An invalidation takes it in `urls`."}
              variant: &entry_variant {type: string, description: What else the name of a response has of the request.}
              account: {$ref: "#/components/schemas/Account"}
        cursor: {type: string, description: For the next page. The last page has none.}
        hint: {type: string, description: "With `url`: the handlers that answer it."}
    FoundEntries:
      type: object
      required: [entries, matching, total, complete]
      additionalProperties: false
      properties:
        entries:
          type: array
          items:
            type: object
            required: [name, registry, state, tier, age_ms, ttl_ms, index, bytes, hits]
            additionalProperties: false
            properties:
              name: {type: string}
              registry: {type: string}
              state: {type: string, enum: [fresh, stale, negative]}
              tier: {type: string, enum: [memory]}
              age_ms: {type: integer}
              ttl_ms: {type: integer}
              index: {type: integer, minimum: 0}
              bytes: {type: integer, minimum: 0}
              hits: {type: integer, minimum: 0}
              frozen: *entry_frozen
              url: *entry_url
              variant: *entry_variant
              owner: {type: string, description: The member that fetches and watches the name for the others.}
              summary:
                type: object
                required: [health, instances, healthy]
                additionalProperties: false
                properties:
                  health:
                    type: string
                    enum: [critical, warning, passing, unknown, empty]
                    description: "`critical`: no instance is healthy. `warning`: some are. `unknown`: the registry does not say. `empty`: there are none."
                  instances: {type: integer, minimum: 0}
                  healthy: {type: integer, minimum: 0, description: The instances that a lookup without parameters gets.}
                  tags: {$ref: "#/components/schemas/Strings"}
                  more_tags: {type: boolean, description: The record and its instances have more than these six tags.}
        matching: {type: integer, minimum: 0, description: The entries on all pages.}
        total: {type: integer, minimum: 0, description: The entries in memory that the token may read.}
        complete: {type: boolean, description: "False if the time was up, so that the answer is about a part of the entries."}
        bare: {type: boolean, description: "The token may not look behind the filters, so there are no summaries, and tags were not searched."}
    Explanation:
      type: object
      required: [name, outcome, age_ms, details, registries]
      additionalProperties: false
      properties:
        name: {type: string}
        outcome: {type: string, enum: [fresh, stale, absent, failed]}
        error: {type: string, description: Why the lookup failed.}
        age_ms: {type: integer, minimum: 0}
        details: {type: array, items: {type: string}, description: As in Cache-Status.}
        registries: {type: array, items: {$ref: "#/components/schemas/Account"}}
        filters:
          type: array
          description: What each filter did. `dropped`, `reordered`, `reweighted` and `error` need the admin port and the scope `admin`.
          items:
            type: object
            required: [filter, outcome]
            additionalProperties: false
            properties:
              filter: {type: string}
              outcome: {type: string, enum: [applied, min_keep, skipped, failed]}
              dropped: {type: array, items: {type: string}, description: IDs of instances.}
              reordered: {type: boolean}
              reweighted: {type: array, items: {type: string}, description: IDs of instances that got another weight or priority.}
              error: {type: string}
    Account:
      type: object
      description: What the node holds of the name from one registry.
      required: [state, followers]
      additionalProperties: false
      properties:
        registry: {type: string, description: Left out for a part of a merge that the caller may not read by itself.}
        merge: {type: string, description: The merge that the registry is a part of.}
        state: {type: string, enum: [fresh, stale, expired, absent, not-stored, failed, unknown]}
        because: {type: string, description: Why it is not fresh. The text is for people.}
        owner: {type: string, description: The member that fetches and watches the name for the others. Only on the admin port.}
        confirmed:
          type: object
          description: When the registry last confirmed it, and how the node learned of that.
          required: [at, age_ms, means]
          additionalProperties: false
          properties:
            at: {type: string, format: date-time}
            age_ms: {type: integer, minimum: 0}
            means: {type: string, enum: [fetch, not-modified, watch, list, exclusion, adapter-copy, relay, feed, peer, disk]}
            peer: {type: string, description: The node that gave its entry.}
        fresh: {$ref: "#/components/schemas/Bound"}
        served: {$ref: "#/components/schemas/Bound"}
        followers:
          type: array
          description: The watches and feeds that report changes of the name.
          items:
            type: object
            required: [kind, live]
            additionalProperties: false
            properties:
              kind: {type: string, enum: [watch, feed]}
              feed: {type: string}
              node: {type: string}
              self: {type: boolean, description: The node is the one that answers.}
              live: {type: boolean}
              trouble: {type: string}
        invalidation:
          type: object
          description: The strictest invalidation that covers it. A node remembers more than the mode of the last 1024 selectors.
          required: [mode]
          additionalProperties: false
          properties:
            mode: {type: string, enum: [soft, verify, hard]}
            selector: {type: string}
            id: {type: string}
            at: {type: string, format: date-time}
            change: {type: boolean, description: A member has sent it because the registry has changed.}
        error: {type: string, description: Of the last fetch.}
        next_try: {type: string, format: date-time}
    Bound:
      type: object
      description: The end of freshness (`fresh`) or of answers during an outage (`served`), and what sets it.
      required: [until, left_ms, by]
      additionalProperties: false
      properties:
        until: {type: string, format: date-time}
        left_ms: {type: integer, description: Negative once it has passed.}
        by: {type: string, enum: [ttl, negative_ttl, stale_if_error, wish, expiry, watch, unfollowed, provisional]}
        source: {type: string, description: "For people: the rule of a mirror that sets the end, or the origin's headers."}
    Faults:
      type: array
      description: One item for each line of `degraded`. docs/reference/faults.md lists the kinds and the causes.
      items:
        type: object
        required: [kind, text]
        additionalProperties: false
        properties:
          kind: {type: string}
          subject: {type: string, description: "The name of the registry, feed, plugin, member or parent."}
          cause: {type: string, description: Absent if it is not known.}
          text: {type: string, description: "For people. It may end with the remedy."}
          remedy: {type: string, description: Absent if none is known.}
    Readiness:
      type: object
      required: [ready, degraded]
      additionalProperties: false
      properties:
        ready: {type: boolean}
        degraded: {$ref: "#/components/schemas/Strings"}
        faults: {$ref: "#/components/schemas/Faults"}
        copied: {type: boolean, description: "Only if the request asks for the copies: false while the node waits for them."}
        copies_queued: {type: integer, description: "Only while copied is false: the responses that this member has yet to offer to their replicas."}
      example: {ready: true, degraded: [registry consul down 12m, unsynced]}
    McpEntry:
      type: object
      required: [server]
      properties:
        server:
          type: object
          required: [name, version]
          properties: {name: {type: string}, version: {type: string}}
        _meta:
          type: object
          properties:
            io.github.edgecache/cache:
              description: Only stale entries have it.
              type: object
              required: [stale, confirmedAt]
              additionalProperties: false
              properties:
                stale: {type: boolean}
                confirmedAt: {type: string, format: date-time, description: When the registry last confirmed the entry.}
    FaceProblem:
      type: object
      description: An error of a route that speaks another protocol.
      required: [type, title, status, detail]
      properties:
        type: {type: string, description: "`about:blank`, or a type of Problem."}
        title: {type: string}
        status: {type: integer}
        detail: {type: string, description: What was wrong and what would be right.}
    CatalogEntry:
      type: object
      required: [identifier, type, url]
      additionalProperties: false
      properties:
        identifier: {type: string, description: "The publisher's identifier, or else the URL at this node."}
        type: {type: string, enum: [application/a2a-agent-card+json, application/mcp-server-card+json, application/ai-catalog+json]}
        url: {type: string, description: Where the card or the part of the catalogue is.}
        displayName: {type: string}
        description: {type: string}
        version: {type: string}
        capabilities: {type: array, items: {type: string}, description: The skills of an agent.}
        representativeQueries: {type: array, items: {type: string}, description: Requests that an agent can answer.}
        updatedAt: {type: string, format: date-time}
    Problem:
      type: object
      required: [type, title, status]
      additionalProperties: false
      properties:
        type:
          type: string
          enum:
            - urn:edgecache:bad-request
            - urn:edgecache:unauthenticated
            - urn:edgecache:forbidden
            - urn:edgecache:denied
            - urn:edgecache:not-found
            - urn:edgecache:no-document
            - urn:edgecache:no-such-registry
            - urn:edgecache:no-such-route
            - urn:edgecache:method
            - urn:edgecache:too-large
            - urn:edgecache:media-type
            - urn:edgecache:bad-config
            - urn:edgecache:rate-limited
            - urn:edgecache:registry-failed
            - urn:edgecache:not-ready
            - urn:edgecache:unsynced
            - urn:edgecache:filter-failed
            - urn:edgecache:not-durable
            - urn:edgecache:no-majority
            - urn:edgecache:registry-timeout
            - urn:edgecache:too-old
            - urn:edgecache:read-only
            - urn:edgecache:precondition
            - urn:edgecache:write-failed
            - urn:edgecache:write-unknown
            - urn:edgecache:write-unconfirmed
            - urn:edgecache:internal
        title: {type: string}
        status: {type: integer}
        detail: {type: string, description: What was wrong and what would be right.}
        parameter: {type: string, description: The parameter or body field that was wrong.}
        name: {type: string}
        registry: {type: string}
        registries:
          type: array
          items:
            type: object
            required: [registry, outcome]
            additionalProperties: false
            properties:
              registry: {type: string}
              outcome: {type: string, enum: [found, absent, down]}
              error: {type: string}
      example:
        type: urn:edgecache:not-found
        title: No such name
        status: 404
        detail: no registry has the name "wbe"
        name: wbe
