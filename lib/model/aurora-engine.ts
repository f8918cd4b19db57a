/** The RDS identifiers that templates and operator commands share. */

export const AURORA_ENGINE = 'aurora-mysql';

/** The CA that signs the instances' certificates. Each region has its own root, which is valid until 2061. */
export const RDS_CA = {
  identifier: 'rds-ca-rsa2048-g1',
  commonName: (region: string): string => `Amazon RDS ${region} Root CA RSA2048 G1`,
} as const;
