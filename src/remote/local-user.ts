import { userInfo } from 'node:os';

/** The user running this process. A user with no passwd entry (`docker run --user`) is named by uid. */
export function localUser(): { uid: number; username: string } {
  try {
    return userInfo();
  } catch (error) {
    if ((error as { info?: { code?: string } }).info?.code !== 'ENOENT') throw error;
    const uid = process.getuid!();
    return { uid, username: String(uid) };
  }
}
