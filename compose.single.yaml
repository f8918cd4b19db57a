# The server of compose.yaml in one container, behind a proxy that you already run. See docs/self-hosting/self-hosting.md.
services:
  picl-idp:
    extends:
      file: compose.yaml
      service: picl-idp
    ports:
      - "${LISTEN:-127.0.0.1:8080}:9000"

volumes:
  data:
  backups:
