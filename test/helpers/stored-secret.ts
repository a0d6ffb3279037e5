import { sh } from '../../src/base/quote.ts';
import type { TestLab } from './lab.ts';

/** Creates a Secret with this value, as data that must survive whatever the test does next. */
export async function storeSecret(lab: TestLab, value: string): Promise<void> {
  await lab.kubectl(sh`create secret generic stored --from-literal ${`value=${value}`}`);
}

export async function readSecret(lab: TestLab): Promise<string> {
  return Buffer.from(await lab.kubectl('get secret stored -o jsonpath={.data.value}'), 'base64').toString();
}
