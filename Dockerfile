# All services in one container. docs/self-hosting/self-hosting.md shows how to run it.

# Any glibc image with Node 24 and npm, for amd64 or arm64.
ARG BASE_IMAGE=docker.io/library/node:24-bookworm-slim

FROM ${BASE_IMAGE} AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
RUN npm ci --omit=dev
COPY . .
# A release is plain JavaScript with its dependencies bundled.
RUN node --eval "require('./cli/release/build.ts').buildRelease({ root: '/src', releases: '/src/dist' })" \
  && mv dist/release-* /release

FROM ${BASE_IMAGE}
COPY --from=build /release /opt/picl-idp
RUN printf '#!/bin/sh\nexec node --disable-warning=ExperimentalWarning /opt/picl-idp/picl-idp.js "$@"\n' > /usr/local/bin/picl-idp \
  && chmod 755 /usr/local/bin/picl-idp \
  && install -d -o 1000 -g 1000 -m 700 /data
USER 1000:1000
# Every command's default data folder is ./data.
WORKDIR /
VOLUME /data
# Accounts (with --accounts, only the heartbeat), tokens and storage.
EXPOSE 9000 9002 8000
HEALTHCHECK --interval=30s --timeout=10s --start-period=60s \
  CMD ["node", "--eval", "fetch('http://127.0.0.1:9000/__heartbeat__').then(async (response) => { console.log(await response.text()); process.exit(response.ok ? 0 : 1); })"]
ENTRYPOINT ["picl-idp"]
CMD ["start", "--help"]
