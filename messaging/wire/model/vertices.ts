/** A directed graph with counted edges: an edge exists until it has been removed as often as it was added. */
import type { Entity } from '../schemas/model.js';

export interface Vertex {
  readonly kind: string;
  readonly id: string;
  /** Never used again for another vertex. */
  readonly serial: number;
  readonly parents: Set<Vertex>;
  children: Map<Vertex, number>;
  entity: Entity | undefined;
  /** The revision at which a child was last added, changed or removed. */
  changedAt: number;
}

export type Step = 1 | -1;

/** Most vertices never have children, and share this map. */
const childless = new Map<Vertex, number>();
/** A search of up to this many edges is faster than remembering its result. */
export const fewEdges = 8;

export class Vertices {
  readonly byKind = new Map<string, Map<string, Vertex>>();
  /** The vertices that may no longer be needed. */
  readonly #loose = new Set<Vertex>();
  readonly #searched = new Map<string, boolean>();
  #serial = 0;
  revision = 0;

  find(kind: string, id: string): Vertex | undefined {
    return this.byKind.get(kind)?.get(id);
  }

  /** Finds or creates a vertex. */
  at(kind: string, id: string): Vertex {
    const known = this.find(kind, id);
    if (known !== undefined) return known;
    const serial = this.#serial++;
    const parents = new Set<Vertex>();
    const vertex = { kind, id, serial, parents, children: childless, entity: undefined, changedAt: 0 };
    this.byKind.getOrInsertComputed(kind, () => new Map()).set(id, vertex);
    this.#loose.add(vertex);
    return vertex;
  }

  setEntity(vertex: Vertex, entity: Entity | undefined): void {
    vertex.entity = entity;
    for (const parent of vertex.parents) parent.changedAt = this.revision;
    if (entity === undefined) this.#loose.add(vertex);
  }

  /** Returns whether the edge has appeared or vanished. */
  count(parent: Vertex, child: Vertex, step: Step): boolean {
    if (parent.children === childless) parent.children = new Map();
    const count = (parent.children.get(child) ?? 0) + step;
    parent.children.set(child, count);
    if (count !== Math.max(step, 0)) return false;
    parent.changedAt = this.revision;
    if (this.#searched.size > 0) this.#searched.clear();
    if (step === 1) child.parents.add(parent);
    else {
      parent.children.delete(child);
      child.parents.delete(parent);
      this.#loose.add(parent).add(child);
    }
    return true;
  }

  /** Drops the vertices without an entity or an edge. `release` may first remove the edges of a candidate. */
  sweep(release: (vertex: Vertex) => void): void {
    for (const vertex of this.#loose) release(vertex);
    for (const { kind, id, entity, parents, children } of this.#loose)
      if (entity === undefined && parents.size + children.size === 0) this.byKind.get(kind)?.delete(id);
    this.#loose.clear();
  }

  /** Whether there is a path of exactly this length. Each step is taken from the end that has fewer edges. */
  reaches(from: Vertex, to: Vertex, length: number): boolean {
    if (length === 1) return from.children.has(to);
    if (Math.min(from.children.size, to.parents.size) <= fewEdges) return this.#search(from, to, length - 1);
    const key = `${from.serial} ${to.serial}`;
    const isFound = this.#searched.get(key) ?? this.#search(from, to, length - 1);
    this.#searched.set(key, isFound);
    return isFound;
  }

  #search(from: Vertex, to: Vertex, rest: number): boolean {
    if (from.children.size < to.parents.size) {
      for (const child of from.children.keys()) if (this.reaches(child, to, rest)) return true;
    } else for (const parent of to.parents) if (this.reaches(from, parent, rest)) return true;
    return false;
  }
}

export function parentsOf(vertices: Iterable<Vertex>): ReadonlySet<Vertex> {
  const found = new Set<Vertex>();
  for (const { parents } of vertices) for (const parent of parents) found.add(parent);
  return found;
}

/** Yields the vertices at this distance below, once for each path. */
export function below({ children }: Vertex, distance: number): IteratorObject<Vertex> {
  return distance === 1 ? children.keys() : children.keys().flatMap((child) => below(child, distance - 1));
}
