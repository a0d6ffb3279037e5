/**
 * Precompiled Handlebars templates, by template text. The bundled build fills this with all of the package's templates
 * (packaging/bundling.mjs), because compiling them takes longer than the rest of a small plan.
 */
export const precompiled: ReadonlyMap<string, TemplateSpecification> = new Map();
