# The image of the command `quorate`. src/guide/server/run_with_docker.md describes its use.

FROM rust:1.100-bookworm AS build
WORKDIR /quorate
COPY . .
RUN cargo build --locked --release --bin quorate

FROM debian:bookworm-slim
COPY --from=build /quorate/target/release/quorate /usr/local/bin/quorate
# A new volume inherits the owner of the directory on which it is mounted.
RUN install -d -o 1000 -g 1000 /data
# Kubernetes can verify `runAsNonRoot` only for a numeric user.
USER 1000:1000
WORKDIR /data
EXPOSE 6379 7379 8080
ENTRYPOINT ["quorate"]
CMD ["--help"]
