import type { PreflightCheck } from './preflight.ts';

/** All its findings come from the runtime's provider. */
export const runtime: PreflightCheck = { id: 'runtime', title: 'An external container runtime has its socket', run: () => [] };
