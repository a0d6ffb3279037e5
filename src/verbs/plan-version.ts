/** Of a plan as a document: what is written, what is read, and their schema have it. */
export const PLAN_API_VERSION = 'slipway.dev/v1';
