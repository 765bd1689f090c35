/** Colours that mark a cluster in the console, so that production is not mistaken for a test. */
export const markColors = ['red', 'yellow', 'green', 'blue'] as const;
export type MarkColor = (typeof markColors)[number];
export interface ContextMark {
  readonly label?: string | undefined;
  readonly color?: MarkColor | undefined;
}
