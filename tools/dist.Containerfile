# The image of the unpacked tarball.
FROM debian:12-slim
RUN useradd --uid 9480 --user-group --home-dir /var/lib/pinfold --shell /usr/sbin/nologin pinfold \
 && install -d -o pinfold -g pinfold -m 700 /var/lib/pinfold /var/backups/pinfold \
 && ln -s /opt/pinfold/bin/pinfold /usr/local/bin/ \
 && apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates curl \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/*
COPY . /opt/pinfold
