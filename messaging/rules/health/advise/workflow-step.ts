/** A step of the plan of repair that is a workflow. */
export type WorkflowStep =
  | { readonly kind: 'replace'; readonly node: string; readonly spare: string }
  | { readonly kind: 'remove' | 'join' | 'promote'; readonly node: string };

/** The words of the step after `quorate members`, which are also its command in the console. */
export const wordsOfStep = (step: WorkflowStep): string =>
  [step.kind, step.node, ...(step.kind === 'replace' ? [step.spare] : [])].join(' ');
