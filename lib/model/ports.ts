/** The TCP ports that the deployment uses. */

export const HTTP_PORT = 80;
export const HTTPS_PORT = 443;

/** The services' HTTPS port. It is above 1024, so binding needs no privilege. */
export const INSTANCE_PORT = 8443;

/** Cassandra client connections, over TLS. */
export const CQL_PORT = 9042;
/** Cassandra internode traffic, over TLS. */
export const STORAGE_PORT = 7000;
/** A Cassandra node's health endpoint. */
export const HEALTH_PORT = 8080;
/** Cassandra's HTTP management endpoint (Jolokia), on loopback only. */
export const MANAGEMENT_PORT = 8778;
/** Cassandra's JMX port for nodetool, on loopback only. */
export const JMX_PORT = 7199;

/** MySQL client connections, over TLS. */
export const MYSQL_PORT = 3306;

/** The log routers' port for RELP over TLS. It is the unprivileged port used in RELP's documentation. */
export const LOG_PORT = 2514;

/** The mail sink's unprivileged SMTP port. */
export const SMTP_PORT = 2525;
/** The mail sink's inbox API for load generators. It uses plain HTTP, because it never holds real users' email. */
export const INBOX_PORT = 8025;
