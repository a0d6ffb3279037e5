import { programOf, scriptOf } from './scripts.ts';

/**
 * Defines the shell function `s_get HOST PORT PATH [SECONDS]`, an HTTP client for minimal hosts that have none. It prints `HTTP` and the
 * status code followed by the body, or the reason why there was no response.
 * `s_ask SECONDS CLIENT WORD...` does the same with another bash client.
 */
export const HTTP_GET = scriptOf('base/http-get', { CLIENT: programOf('base/http-get.bash') });
