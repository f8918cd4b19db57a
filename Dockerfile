# All services in one container. docs/self-hosting/self-hosting.md shows how to run it.

# Any glibc image with Node 26 and npm, for amd64 or arm64.
ARG BASE_IMAGE=docker.io/library/node:26-bookworm-slim

FROM ${BASE_IMAGE} AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
RUN npm ci --omit=dev
COPY . .
# The image holds the release archive: plain JavaScript with its dependencies bundled.
RUN node --eval " \
    const { folder } = require('./cli/release/build.ts').buildRelease({ root: '/src', releases: '/src/dist' }); \
    require('./cli/release/archive.ts').writeStandalone({ root: '/src', release: folder }, '/release')"

FROM ${BASE_IMAGE}
COPY --from=build /release /opt/picl-idp
RUN ln -s /opt/picl-idp/picl-idp /usr/local/bin/picl-idp \
  && install -d -o 1000 -g 1000 -m 700 /data /backups
USER 1000:1000
# Every command's default data folder is ./data.
WORKDIR /
# Not /backups: an anonymous volume would hide a forgotten mount, and be lost with the container.
VOLUME /data
# The default folder of the nightly backups, which the server uses only if it is mounted.
ENV PICL_IDP_BACKUP_VOLUME=/backups
EXPOSE 9000
# With agent: false, the request bypasses an outbound proxy even if NODE_USE_ENV_PROXY is set.
HEALTHCHECK --interval=30s --timeout=10s --start-period=60s \
  CMD ["node", "--eval", "const url = new URL('http://127.0.0.1:9000/__heartbeat__'); url.port = process.env.BOX_PORT || url.port; require('node:http').get(url, { agent: false }, (response) => { process.exitCode = response.statusCode === 200 ? 0 : 1; response.pipe(process.stdout); })"]
ENTRYPOINT ["picl-idp"]
CMD ["start", "--container"]
