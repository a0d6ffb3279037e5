// Jest runs each file in a context of its own, where every use of a global name is a call into Node.js (nodejs/node issue 31658): plans take twice their time
// there. A constant of the context is found before its global object is asked.
import { runInContext } from 'node:vm';
import { TestEnvironment } from 'jest-environment-node';

/** None that a test may replace, as fake timers do with Date. */
const constants =
  'Array, Boolean, Buffer, JSON, Map, Math, Number, Object, Promise, Reflect, RegExp, Set, String, Symbol, Uint8Array, WeakMap';

export default class Environment extends TestEnvironment {
  async setup() {
    await super.setup();
    runInContext(`const { ${constants} } = globalThis;`, this.getVmContext());
  }
}
