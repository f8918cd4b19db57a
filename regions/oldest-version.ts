/** The oldest version from which an environment on AWS can upgrade, or to which it can roll back. */

export const OLDEST_VERSION = '0.10.0';

/** The commit of this repository that released `OLDEST_VERSION`. */
export const OLDEST_VERSION_COMMIT = 'fb0b2c97';

/** A systemd unit that came with `OLDEST_VERSION`. Records of images list units, but name no version. */
export const OLDEST_VERSION_UNIT = 'picl-idp-probe.service';
