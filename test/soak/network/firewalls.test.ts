import { describe } from '@jest/globals';
import { firewallTests } from '../../helpers/firewalls.ts';

describe('firewalls of Debian bullseye', () => firewallTests('soak-firewalls-bullseye', 'bullseye'));

describe('firewalls of Debian trixie, between three control planes', () =>
  firewallTests('soak-firewalls-trixie', 'trixie', { 'w-1': 'control-plane, worker', 'w-2': 'control-plane, worker' }));
