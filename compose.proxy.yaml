# The server and Caddy of compose.yaml on one plain HTTP port, behind a proxy that you already run.
# For a new server, use compose.single.yaml. See docs/self-hosting/self-hosting.md.
services:
  picl-idp:
    extends:
      file: compose.yaml
      service: picl-idp
    # The two proxies are yours and the Caddy below.
    command:
      - start
      - --container
      - --url=https://${DOMAIN:?set it to the DNS name of the server}
      - --proxies=2
      - --options=${OPTIONS:-}
    # Lets the server check its public URL without hairpin NAT.
    extra_hosts:
      - "${DOMAIN}:${PROXY_ADDRESS:-host-gateway}"

  caddy:
    image: docker.io/library/caddy:2
    environment:
      DOMAIN: ":8080"
      # Docker relays your proxy's connections from a private address, unless it runs on another host.
      TRUSTED_PROXIES: private_ranges ${PROXY_ADDRESS:-}
      # Docker gives every container the host's outbound proxy, which must not receive the decrypted requests.
      NO_PROXY: picl-idp
    ports:
      - "${LISTEN:-127.0.0.1:8080}:8080"
    volumes:
      - ./Caddyfile:/etc/caddy/Caddyfile:ro
    read_only: true
    tmpfs: [/config, /data]
    cap_drop: [ALL]
    # The image's binary does not start without NET_BIND_SERVICE.
    # Without DAC_OVERRIDE, root cannot read a Caddyfile that is private to the clone's owner.
    cap_add: [NET_BIND_SERVICE, DAC_OVERRIDE]
    security_opt: ["no-new-privileges:true"]
    # Makes `up --wait` fail if Caddy cannot start.
    healthcheck:
      test: [CMD, nc, -z, 127.0.0.1, "8080"]
      interval: 10s
    restart: unless-stopped
    logging:
      driver: json-file
      options: { max-size: 20m, max-file: "5" }

volumes:
  data:
  backups:
