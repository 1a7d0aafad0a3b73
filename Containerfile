FROM debian:12-slim AS build
WORKDIR /src
COPY debian/control debian/control
# This image has no ipfs-cluster-scylla, whose build downloads Go and its modules.
ENV DEB_BUILD_PROFILES=pkg.pinfold.nopeer
RUN apt-get update && apt-get build-dep -P "$DEB_BUILD_PROFILES" -y --no-install-recommends ./
COPY . .
RUN tools/deb

FROM debian:12-slim
COPY --from=build /src/build-deb/pinfold_*.deb /tmp/
# A fixed numeric user keeps volumes readable across images, and lets Kubernetes verify runAsNonRoot.
RUN useradd --uid 9480 --user-group --home-dir /var/lib/pinfold --shell /usr/sbin/nologin pinfold \
 && apt-get update \
 && apt-get install -y --no-install-recommends curl /tmp/pinfold_*.deb \
 && apt-get clean \
 && rm -rf /tmp/*.deb /var/lib/apt/lists/*
USER 9480:9480
ENV PINFOLD_DATA=/var/lib/pinfold PINFOLD_LISTEN=0.0.0.0:9480
VOLUME /var/lib/pinfold
EXPOSE 9480 9488
# The second call covers a server with TLS, whose certificate does not name this address.
HEALTHCHECK --interval=10s --timeout=5s --start-period=2m \
 CMD curl -fsS --noproxy '*' http://127.0.0.1:9480/readyz || curl -fsSk --noproxy '*' https://127.0.0.1:9480/readyz
ENTRYPOINT ["pinfold"]
CMD ["up"]
