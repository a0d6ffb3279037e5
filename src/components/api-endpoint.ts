// What every API endpoint that runs on the nodes has in common, whichever program it is.
import { sh } from '../base/quote.ts';
import { clientCertificate } from './kubernetes-client.ts';

/** The name of its component. */
export const API_ENDPOINT = 'api-endpoint';
export const API_ENDPOINT_UNIT = `${API_ENDPOINT}.service`;

/** The client certificate that the endpoint uses to check API server readiness. */
export const endpointCertificate = clientCertificate({ name: API_ENDPOINT, user: 'slipway-api-endpoint' });
/** That certificate as kubectl flags. */
export const ENDPOINT_IDENTITY = sh`--client-certificate=${endpointCertificate.certificatePath} --client-key=${endpointCertificate.keyPath}`;
