/** Tests run as native ES modules; swc strips their types. */
const common = {
  testEnvironment: '<rootDir>/test/environment.mjs',
  extensionsToTreatAsEsm: ['.ts'],
  transform: {
    '^.+\\.ts$': [
      '@swc/jest',
      { jsc: { parser: { syntax: 'typescript' }, target: 'es2022' }, module: { type: 'es6' }, sourceMaps: 'inline' },
    ],
  },
  clearMocks: true,
};

export default {
  // Milliseconds; a test that takes longer hangs, even on a machine with much else to do. Jest reads it here only, not in a project.
  testTimeout: 60_000,
  projects: Object.entries({ unit: 'unit', integration: 'integration', core: 'core', area: 'areas', soak: 'soak' }).map(
    ([level, folder]) => ({
      ...common,
      displayName: level,
      rootDir: import.meta.dirname,
      testMatch: [`<rootDir>/test/${folder}/**/*.test.ts`],
    }),
  ),
};
