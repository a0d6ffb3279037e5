import semver from 'semver';

/** Whether a host's output is a valid semantic version. 01.2.3 and 1.2.3x are not. */
export const isVersion = (text: string | undefined): text is string => semver.valid(text) !== null;
