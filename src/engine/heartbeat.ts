import { scriptOf } from '../base/scripts.ts';
import { INCOMING } from './state.ts';

/** How often Slipway sends a heartbeat to a waiting script. */
export const HEARTBEAT_MS = 15_000;
/** Seconds without a heartbeat after which the run is presumed gone. */
export const SILENT = 25;
/** Seconds without a heartbeat after which a script gives up, unless an archive is still arriving. */
export const GIVE_UP = 60;

/** Defines the shell function `s_next_word`, with which such a script reads heartbeats and commands. */
export const HEARING = scriptOf('engine/heartbeat', { GIVE_UP, SILENT, INCOMING });
