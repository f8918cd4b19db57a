/** Serializes responses and errors in each AWS wire protocol. */

import { randomUUID } from 'node:crypto';
import type { AwsCall } from './call.ts';

export interface AwsResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** A value in a response. In XML, an array becomes one element per item. Undefined values are omitted. */
export type ResponseValue =
  string | number | boolean | undefined | readonly ResponseValue[] | { readonly [name: string]: ResponseValue };

/** An error that is returned to the caller as an AWS error response. */
export class AwsApiError extends Error {
  readonly code: string;
  readonly status: number;
  constructor(code: string, message: string, status = 400) {
    super(message);
    this.code = code;
    this.status = status;
  }
}

const NAMESPACES: Readonly<Record<string, string>> = {
  autoscaling: 'http://autoscaling.amazonaws.com/doc/2011-01-01/',
  ec2: 'http://ec2.amazonaws.com/doc/2016-11-15/',
  cloudformation: 'http://cloudformation.amazonaws.com/doc/2010-05-15/',
  elasticloadbalancing: 'http://elasticloadbalancing.amazonaws.com/doc/2015-12-01/',
  sts: 'https://sts.amazonaws.com/doc/2011-06-15/',
};
const JSON_TYPE = 'application/x-amz-json-1.1';
const XML_TYPE = 'text/xml;charset=utf-8';

/** @param value the operation's output, with the field names of its wire protocol. */
export function serializeResponse({ protocol, operation, service }: AwsCall, value: ResponseValue): AwsResponse {
  if (protocol === 'json' || protocol === 'rest-json') {
    const type = protocol === 'json' ? JSON_TYPE : 'application/json';
    return { status: 200, headers: { 'content-type': type }, body: JSON.stringify(value ?? {}) };
  }
  const requestId = randomUUID();
  const content =
    protocol === 'ec2'
      ? xmlElement('requestId', requestId) + xmlContent(value)
      : xmlElement(`${operation}Result`, value ?? {}) + xmlElement('ResponseMetadata', { RequestId: requestId });
  const body = `<${operation}Response xmlns="${NAMESPACES[service] ?? ''}">${content}</${operation}Response>`;
  return { status: 200, headers: { 'content-type': XML_TYPE }, body };
}

export function serializeError({ protocol }: AwsCall, { code, message, status }: AwsApiError): AwsResponse {
  const requestId = randomUUID();
  if (protocol === 'json' || protocol === 'rest-json') {
    const headers = { 'content-type': JSON_TYPE, 'x-amzn-errortype': code, 'x-amzn-requestid': requestId };
    return { status, headers, body: JSON.stringify({ __type: code, message, Message: message }) };
  }
  const error = { Code: code, Message: message };
  const bodies = {
    ec2: xmlElement('Response', { Errors: { Error: error }, RequestID: requestId }),
    query: xmlElement('ErrorResponse', { Error: { Type: 'Sender', ...error }, RequestId: requestId }),
    'rest-xml': xmlElement('Error', { ...error, RequestId: requestId }),
  };
  return { status, headers: { 'content-type': XML_TYPE }, body: bodies[protocol] };
}

function xmlElement(name: string, value: ResponseValue): string {
  if (value === undefined) return '';
  if (Array.isArray(value)) return value.map((item) => xmlElement(name, item)).join('');
  return `<${name}>${xmlContent(value)}</${name}>`;
}

function xmlContent(value: ResponseValue): string {
  if (typeof value !== 'object') return escapeXml(String(value ?? ''));
  return Object.entries(value)
    .map(([name, fieldValue]) => xmlElement(name, fieldValue))
    .join('');
}

function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
