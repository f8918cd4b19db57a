/** The Sync protocol's tests, which every store must pass. */

import { describe } from '@jest/globals';
import type { OpenService } from '../support/storage-service.ts';
import { accessCases } from './access-cases.ts';
import { batchesCases } from './batches-cases.ts';
import { conditionsCases } from './conditions-cases.ts';
import { historiesCases } from './histories-cases.ts';
import { inputsCases } from './inputs-cases.ts';
import { isolationCases } from './isolation-cases.ts';
import { leaseCases } from './lease-cases.ts';
import { leaseSessionCases } from './lease-session-cases.ts';
import { leaseWaitCases } from './lease-wait-cases.ts';
import { phonesCases } from './phones-cases.ts';
import { quotaCases } from './quota-cases.ts';
import { readingCases } from './reading-cases.ts';
import { recordsCases } from './records-cases.ts';
import { routesCases } from './routes-cases.ts';
import { signOutCases } from './sign-out-cases.ts';
import { trapsCases } from './traps-cases.ts';
import { writingCases } from './writing-cases.ts';

export function describeProtocol(open: OpenService): void {
  describe('access', () => accessCases(open));
  describe('batches', () => batchesCases(open));
  describe('conditions', () => conditionsCases(open));
  describe('histories', () => historiesCases(open));
  describe('inputs', () => inputsCases(open));
  describe('isolation', () => isolationCases(open));
  describe('lease', () => leaseCases(open));
  describe('lease and sessions', () => leaseSessionCases(open));
  describe('lease wait', () => leaseWaitCases(open));
  describe('phones', () => phonesCases(open));
  describe('quota', () => quotaCases(open));
  describe('reading', () => readingCases(open));
  describe('records', () => recordsCases(open));
  describe('routes', () => routesCases(open));
  describe('sign-out', () => signOutCases(open));
  describe('traps', () => trapsCases(open));
  describe('writing', () => writingCases(open));
}
