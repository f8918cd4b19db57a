# A Firefox Sync server behind Caddy. Set DOMAIN, and optionally OPTIONS, in .env: see docs/self-hosting/self-hosting.md.
services:
  picl-idp:
    # Set IMAGE to run a published image, which needs no clone.
    image: ${IMAGE:-localhost/picl-idp}
    build: .
    # A list, because Compose would cut a string at a shell operator in OPTIONS.
    command:
      - start
      - --container
      - --url=https://${DOMAIN:?set it to the DNS name of the server}
      - --options=${OPTIONS:-}
    environment:
      # `backup -` copies the databases to this folder. In /tmp, the copy would count as the container's memory.
      TMPDIR: /data
      # The others are passed on from .env or the shell, if they are set.
      NODE_EXTRA_CA_CERTS:
      HTTPS_PROXY:
      HTTP_PROXY:
      NO_PROXY:
      TZ:
    volumes:
      - data:/data
      - backups:/backups
    read_only: true
    tmpfs:
      - /tmp
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    init: true
    restart: unless-stopped
    stop_grace_period: 70s
    # By default, Docker never rotates a container's log.
    logging:
      driver: json-file
      options: { max-size: 20m, max-file: "5" }

  caddy:
    image: docker.io/library/caddy:2
    environment:
      DOMAIN: ${DOMAIN}
      # The address ranges of a CDN in front of Caddy.
      TRUSTED_PROXIES: ${TRUSTED_PROXIES:-}
      # Docker gives every container the host's outbound proxy, which must not receive the decrypted requests.
      NO_PROXY: picl-idp
    ports:
      - "80:80"
      - "443:443"
    networks:
      default:
        # Lets the server check its public URL without hairpin NAT.
        aliases: ["${DOMAIN}"]
    volumes:
      - ./Caddyfile:/etc/caddy/Caddyfile:ro
      - certificates:/data
    read_only: true
    tmpfs:
      - /config
    cap_drop: [ALL]
    # Without DAC_OVERRIDE, root cannot read a Caddyfile that is private to the clone's owner.
    cap_add: [NET_BIND_SERVICE, DAC_OVERRIDE]
    security_opt: ["no-new-privileges:true"]
    # Makes `up --wait` fail if Caddy cannot start.
    healthcheck:
      test: [CMD, nc, -z, 127.0.0.1, "443"]
      interval: 10s
    restart: unless-stopped
    logging:
      driver: json-file
      options: { max-size: 20m, max-file: "5" }

networks:
  # Without IPv6 here, Docker relays IPv6 clients from one address, and they share every rate limit.
  default:
    enable_ipv6: true
    ipam:
      config:
        - subnet: ${IPV6_SUBNET:-fd6b:1c3e:52a7::/64}

volumes:
  data:
  backups:
  certificates:
