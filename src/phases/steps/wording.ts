import { hasOtherContent } from '../../engine/actions/file.ts';
import { wantedDigest } from '../../engine/plan.ts';
import type { HostState } from '../../engine/state.ts';
import type { Desired, FileAction } from '../../engine/step.ts';
import { inEarlierWording, REWORDINGS } from '../../formats/rewordings.ts';

type FileStep = Pick<Desired, 'id' | 'wanted'> & { action: FileAction };

/**
 * The step that writes a file from `template`, in the earlier wording if that is all that would change on the host. The step is then
 * exactly the one that the earlier release planned, so nothing is written, restarted or pending. The host's record decides for a file that
 * was edited or deleted.
 *
 * @param stepIn Builds the step, passing the rendered text through `word`.
 */
export function inHostWording<S extends FileStep>(state: HostState, template: string, stepIn: (word: (text: string) => string) => S): S {
  const isOnHost = ({ action }: S): boolean => action.path in state.files && !hasOtherContent(action, state);
  const current = stepIn((text) => text);
  const recorded = state.recorded[current.id];
  const isNew = recorded === undefined && !(current.action.path in state.files);
  if (!(template in REWORDINGS) || isNew || isOnHost(current)) return current;
  const earlier = stepIn((text) => inEarlierWording(template, text));
  return isOnHost(earlier) || recorded === wantedDigest(earlier) ? earlier : current;
}
