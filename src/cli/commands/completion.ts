import { SlipwayError } from '../../base/errors.ts';
import { exitCodes } from '../result/exit-code.ts';
import { document } from '../writer.ts';
import type { Handler } from './command.ts';

/**
 * The completion script for each shell. On Tab it runs `slipway completion words -- WORD...`, and completes file names if that prints
 * nothing.
 */
export const scripts: Readonly<Record<string, string>> = {
  bash: `_slipway() {
  local IFS=$'\\n'
  COMPREPLY=($(slipway completion words -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o bashdefault -o default -F _slipway slipway
`,
  zsh: `#compdef slipway
_slipway() {
  local -a found
  found=("\${(@f)$(slipway completion words -- "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
  if [[ -n "$found" ]]; then compadd -- "\${found[@]}"; else _files; fi
}
# zsh reads this file from fpath at the first Tab, which then wants its answer.
if [[ $funcstack[1] == _slipway ]]; then _slipway "$@"; else compdef _slipway slipway; fi
`,
  fish: `function __slipway
  set -l words (commandline -opc) (commandline -ct)
  set -l found (slipway completion words -- $words[2..] 2>/dev/null)
  if test -n "$found"; string join -- \\n $found; else; __fish_complete_path (commandline -ct); end
end
complete -c slipway -f -a '(__slipway)'
`,
};

export const completion: Handler = async ({ args: [shell] }, io) => {
  const script = scripts[shell!];
  if (script === undefined) {
    throw new SlipwayError(`there is no completion for ${shell}`, {
      code: 'OPTION_INVALID',
      category: 'usage',
      hint: `slipway completion ${Object.keys(scripts).join('|')}`,
    });
  }
  io.stdout.write(document(script));
  return exitCodes.ok;
};
