/** Keys for maps and sets that hold entities of several kinds. A kind contains no slash, so each key is unambiguous. */

export function entityKey({ kind, id }: { readonly kind: string; readonly id: string }): string {
  return `${kind}/${id}`;
}

export function byIdOfKind<Item extends { readonly kind: string; readonly id: string }>(
  model: readonly Item[],
  kind: string,
): ReadonlyMap<string, Item> {
  return new Map(model.filter((each) => each.kind === kind).map((each) => [each.id, each]));
}

export function nameKey({ kind, name }: { readonly kind: string; readonly name: string }): string {
  return `${kind}/${name}`;
}
