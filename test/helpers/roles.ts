/** The text of a lab's cluster file in which hosts have these roles, as `control-plane, worker`; a host with none is left out. */
export function withRoles(text: string, roles: Readonly<Record<string, string | undefined>>): string {
  return Object.entries(roles).reduce(
    (changed, [name, wanted]) =>
      changed.replace(new RegExp(`^.*name: ${name},.*\\n`, 'm'), (line) =>
        wanted === undefined ? '' : line.replace(/\[.*\]/, `[${wanted}]`),
      ),
    text,
  );
}
