import type * as z from 'zod';

/** Returns undefined when the text is not JSON or does not match the schema. */
export function parseJson<T>(text: string, schema: z.ZodType<T>): T | undefined {
  try {
    return schema.safeParse(JSON.parse(text)).data;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** A placeholder for an integer that a JavaScript number would round. `stringifyExactly` writes it as a number again. */
export const exactInteger = (value: bigint): string => `\0integer ${value}`;

export const isExactInteger = (text: string): boolean => text.startsWith('\0integer ');

export const stringifyExactly = (value: unknown): string => JSON.stringify(value).replaceAll(/(?<!\\)"\\u0000integer (-?\d+)"/g, '$1');
