/**
 * What Handlebars makes of a template, by its text. The bundle has all of the package here (packaging/bundling.mjs): compiling them takes longer than the rest of
 * a small plan.
 */
export const precompiled: ReadonlyMap<string, TemplateSpecification> = new Map();
