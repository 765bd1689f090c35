/** Makes the checks of the controllers for a whole import in advance, so that an invalid file changes nothing. Pure. */
import { toQuorateError } from '../../messaging/errors.js';
import type { Entity } from '../../messaging/schemas/model.js';
import { type EntityRules, referencesOf } from './entity-rules.js';
import { invalidImport } from './invalid-import.js';
import type { ImportPlan, Remark, Source, Wanted } from './plan.js';
import { keyOf } from './read-model.js';

/** @throws QuorateError `import-invalid` with the first entity that is not valid */
export function validateSource(source: Source, held: readonly Entity[], rules: EntityRules, where: string): void {
  const refuse = ({ line, kind, name }: Wanted, problem: string, remedy: string): never => {
    const place = line === undefined ? `the ${kind} ${JSON.stringify(name)}` : `line ${line}`;
    throw invalidImport(`${where}: ${place}: ${problem}; nothing was changed`, remedy);
  };
  const keys = new Set<string>();
  const names = new Set<string>();
  for (const wanted of source.wanted) {
    try {
      rules.checkNew(wanted);
    } catch (error) {
      const { message, remedy } = toQuorateError(error);
      refuse(wanted, message, remedy);
    }
    const name = `${wanted.kind}/${wanted.name}`;
    if (keys.has(keyOf(wanted)) || names.has(name))
      refuse(wanted, `the file has another ${wanted.kind} with this id or name`, 'Rename or delete one of them.');
    keys.add(keyOf(wanted));
    names.add(name);
  }
  for (const entity of held) keys.add(keyOf(entity));
  for (const wanted of source.wanted) {
    const missing = referencesOf(wanted.kind, wanted.spec).find((each) => !keys.has(keyOf(each)));
    if (missing !== undefined)
      refuse(
        wanted,
        `it refers to the ${missing.kind} with the id ${missing.id}, which is neither in the file nor in the model`,
        'Correct the role, or add that entity.',
      );
  }
}

/** Valid entities that the controllers will refuse, because they refer to one that the plan leaves out. */
export function refusalsOf({ create }: ImportPlan, held: readonly Entity[]): readonly Remark[] {
  const keys = new Set([...create, ...held].map(keyOf));
  return create.flatMap(({ kind, name, spec }) => {
    const missing = referencesOf(kind, spec).find((each) => !keys.has(keyOf(each)));
    return missing === undefined
      ? []
      : [{ kind, name, why: `it refers to the ${missing.kind} ${missing.id}, which is left out` }];
  });
}
