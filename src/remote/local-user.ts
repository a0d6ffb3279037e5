import { userInfo } from 'node:os';

/** Who runs this program. One whom passwd does not have (`docker run --user`) is called by number. */
export function localUser(): { uid: number; username: string } {
  try {
    return userInfo();
  } catch (error) {
    if ((error as { info?: { code?: string } }).info?.code !== 'ENOENT') throw error;
    const uid = process.getuid!();
    return { uid, username: String(uid) };
  }
}
