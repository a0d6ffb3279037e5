import { describe, expect, test } from '@jest/globals';
import { kubernetesVersions } from '../../../src/artifacts/catalog.ts';
import { COMPONENT_NAMES } from '../../../src/config/component-names.ts';
import { unknownFlags } from '../../helpers/flags.ts';

describe.each(kubernetesVersions)('with Kubernetes %s', (version) => {
  test.each(COMPONENT_NAMES)('%s prints every flag that we give it', async (component) => {
    expect(await unknownFlags(component, version)).toEqual([]);
  });
});
