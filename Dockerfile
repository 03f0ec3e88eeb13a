# Builds an image with plimsoll and the Docker client. See docs/how-to/install.md.
#
#   docker build -t plimsoll .                                         compiles the sources
#   docker build -t plimsoll --target prebuilt -f Dockerfile DIR       uses the binary DIR/plimsoll
ARG BASE=debian:trixie-slim

FROM ${BASE} AS runtime
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates docker-cli docker-compose tini \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /work
# Process 1 ignores signals that it has no handler for, and must reap orphans.
ENTRYPOINT ["tini", "--", "plimsoll"]

FROM runtime AS prebuilt
COPY plimsoll /usr/local/bin/

FROM rust:1-trixie AS build
WORKDIR /src
COPY . .
RUN cargo build --release --locked

FROM runtime
COPY --from=build /src/target/release/plimsoll /usr/local/bin/
