# This image has the same user, paths and defaults as the one of `make dist`.
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# Without a VERSION, the program calls itself a development version.
ARG VERSION=""
RUN scripts/go build -buildvcs=false -ldflags "-s -w -X main.release=$VERSION" -o /image/usr/bin/edgecache ./cmd/edgecache
RUN install -D -m 644 /etc/ssl/certs/ca-certificates.crt /image/etc/ssl/certs/ca-certificates.crt \
    && install -D -m 644 LICENSE /image/usr/share/doc/edgecache/copyright \
    && install -d -m 1777 /image/tmp \
    && install -d /image/var/lib /state \
    && echo 'edgecache:x:65532:65532:edgecache:/var/lib/edgecache:/sbin/nologin' >/image/etc/passwd \
    && echo 'edgecache:x:65532:' >/image/etc/group

FROM scratch
COPY --from=build /image/ /
COPY --from=build --chown=65532:65532 /state /var/lib/edgecache
USER 65532:65532
WORKDIR /var/lib/edgecache
VOLUME /var/lib/edgecache
# Only the container's own address can be published by -p.
ENV PATH=/usr/bin EDGECACHE_DEFAULT_HTTP_LISTEN=:7400
EXPOSE 7400
ENTRYPOINT ["/usr/bin/edgecache"]
CMD ["serve"]
