import semver from 'semver';

/** Whether what a host has told can be compared with versions: 01.2.3 and 1.2.3x only look so. */
export const isVersion = (text: string | undefined): text is string => semver.valid(text) !== null;
