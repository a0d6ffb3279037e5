import { scriptOf } from '../base/scripts.ts';
import { INCOMING } from './state.ts';

/** How often the operator tells a script that waits for him that he is still there. */
export const HEARTBEAT_MS = 15_000;
/** Seconds without a heartbeat after which he is probably gone. */
export const SILENT = 25;
/** Seconds without a heartbeat after which a script gives up, unless an archive is still arriving. */
export const GIVE_UP = 60;

/** A shell function `s_next_word`, by which such a script hears of him. */
export const HEARING = scriptOf('engine/heartbeat', { GIVE_UP, SILENT, INCOMING });
