/**
 * The error thrown when an instance cannot attach its volume, network interface or Elastic IP. Existing data is
 * unchanged.
 */

export type AttachErrorCode =
  | 'METADATA_UNAVAILABLE'
  | 'EC2_REFUSED'
  | 'VOLUME_NOT_FOUND'
  | 'VOLUME_AMBIGUOUS'
  | 'VOLUME_NOT_ATTACHED'
  | 'INTERFACE_NOT_FOUND'
  | 'INTERFACE_AMBIGUOUS'
  | 'INTERFACE_NOT_ATTACHED'
  | 'INTERFACE_NOT_OURS'
  | 'LINK_MISSING'
  | 'DEVICE_MISSING'
  | 'DEVICE_NOT_BLANK'
  | 'DEVICE_UNREADABLE'
  | 'FILE_SYSTEM_INCOMPLETE'
  | 'MOUNT_POINT_TAKEN'
  | 'COMMAND_FAILED'
  | 'ADDRESS_NOT_FOUND'
  | 'ADDRESS_AMBIGUOUS';

export class AttachError extends Error {
  override readonly name = 'AttachError';
  readonly code: AttachErrorCode;
  constructor(code: AttachErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
