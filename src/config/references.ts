/** A full semantic version, not a range. Some charts write a leading `v`. */
export const isExactVersion = (version: string): boolean =>
  version.length <= 60 && /^v?\d+\.\d+\.\d+(?:-[0-9A-Za-z.-]+)?(?:\+[0-9A-Za-z.-]+)?$/.test(version);

/** A container image, with the defaults that container runtimes apply. */
export interface ImageName {
  /** `docker.io`, `registry.example.com:5000` */
  registry: string;
  /** `library/nginx` */
  repository: string;
  /** A tag, or `sha256:HEX`. */
  version: string;
  /** The name under which a runtime looks the image up. A digest replaces the tag. */
  reference: string;
}

const IMAGE = /^(?:([\w-]+(?:\.[\w-]+)*(?::\d+)?)\/)?([a-z0-9][a-z0-9._/-]*)(?::(\w[\w.-]{0,127}))?(?:@(sha256:[0-9a-f]{64}))?$/;

/** Undefined if the text is not an image reference. Follows the rules of github.com/distribution/reference. */
export function parseImage(text: string): ImageName | undefined {
  const [, first, rest, tag = 'latest', digest] = (text.length <= 512 && IMAGE.exec(text)) || [];
  if (rest === undefined || /\/[^a-z0-9]|\/$/.test(rest)) return undefined;
  const hasRegistry = first !== undefined && /[.:A-Z]|^localhost$/.test(first);
  const registry = hasRegistry && first !== 'index.docker.io' ? first : 'docker.io';
  const path = hasRegistry || first === undefined ? rest : `${first}/${rest}`;
  const repository = registry === 'docker.io' && !path.includes('/') ? `library/${path}` : path;
  return { registry, repository, version: digest ?? tag, reference: `${registry}/${repository}${digest ? `@${digest}` : `:${tag}`}` };
}
