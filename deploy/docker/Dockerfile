# Build from the root of the repository:
#
#   docker build -f deploy/docker/Dockerfile -t gosentinel .
#
# The container does not start until a password file is mounted at
# /etc/gosentinel/secret/requirepass. See docs/guides/kubernetes.md.
#
# The image contains the binary and CA certificates, but no shell. For
# notification scripts, or charts with their own start scripts, build this instead:
#
#   docker build -f deploy/docker/Dockerfile --target in-redis -t redis-with-gosentinel .
#
# It is the Redis image (or --build-arg BASE=<image>) in which both redis-sentinel
# and redis-server --sentinel run gosentinel.
ARG BASE=redis:7.2

FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=false \
      -ldflags "-s -w -buildid= $(packaging/version flags)" -o /out/gosentinel ./cmd/redis-sentinel
RUN deploy/docker/root /out/gosentinel /out/root
RUN mkdir /out/bin && cp /out/gosentinel deploy/shim/redis-server /out/bin && ln -s gosentinel /out/bin/redis-sentinel

FROM $BASE AS in-redis
COPY --from=build /out/bin/ /opt/gosentinel/bin/
COPY --from=build /out/root/usr/share/doc/gosentinel/ /usr/share/doc/gosentinel/
ENV PATH=/opt/gosentinel/bin:$PATH

FROM scratch
COPY --from=build /out/root/ /
COPY --from=build --chown=65532:65532 /out/root/data/ /data/
ENV PATH=/usr/bin
USER 65532:65532
WORKDIR /data
VOLUME /data
EXPOSE 26379 36379
HEALTHCHECK --interval=10s --start-period=10s CMD ["/usr/bin/gosentinel", "status", "--self", "--config", "/etc/gosentinel/sentinel.conf"]
ENTRYPOINT ["/usr/bin/gosentinel"]
CMD ["/etc/gosentinel/sentinel.conf"]
